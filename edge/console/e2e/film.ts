// Makes a GIF of pages side by side.
import type { Page } from "@playwright/test";
import gifenc from "gifenc";
import { PNG } from "pngjs";

const border = 8;
/** The index of a pixel that is as in the frame before. */
const unchanged = 255;

export class Film {
  private readonly frames: { image: PNG; delay: number }[] = [];

  /** The pages must have the same height. */
  constructor(private readonly pages: Page[]) {}

  /** Adds a frame that is shown for so many milliseconds. */
  async shoot(delay: number): Promise<void> {
    const shots: PNG[] = [];
    for (const page of this.pages) shots.push(PNG.sync.read(await page.screenshot({ animations: "disabled" })));
    const width = shots.reduce((sum, shot) => sum + shot.width + border, border);
    const image = new PNG({ width, height: shots[0].height + 2 * border });
    image.data.fill("14202bff", "hex");
    let left = border;
    for (const shot of shots) {
      PNG.bitblt(shot, image, 0, 0, shot.width, shot.height, left, border);
      left += shot.width + border;
    }
    this.frames.push({ image, delay });
  }

  gif(): Uint8Array {
    const palette = gifenc.quantize(Buffer.concat(this.frames.map((f) => f.image.data)), unchanged);
    const out = gifenc.GIFEncoder();
    this.frames.forEach(({ image: { data, width, height }, delay }, n) => {
      const before = this.frames[n - 1]?.image.data;
      const pixels = Uint8Array.from({ length: width * height }, (_, i) =>
        before?.readUInt32BE(4 * i) === data.readUInt32BE(4 * i)
          ? unchanged
          : gifenc.nearestColorIndex(palette, [...data.subarray(4 * i, 4 * i + 3)]));
      const frame = { delay, transparent: true, transparentIndex: unchanged, dispose: 1 };
      out.writeFrame(pixels, width, height, n === 0 ? { ...frame, palette } : frame);
    });
    out.finish();
    return out.bytes();
  }
}
