// Draws street tiles on the plain canvas.
import { interpolate, onScreen, project, scale, type Camera } from "../camera";
import { palettes } from "../colours";
import { font, write, type Sheet } from "../paint";
import type { Rect } from "../spread";
import { first } from "./decode";
import { afterLatin, nameKeys, type Layer } from "./layers";
import type { Tile } from "./tiles";

const shown = (layer: Layer, { zoom }: Camera) => zoom >= layer.from && zoom < layer.until;

/** A tile's corner and side in pixels. */
const placed = (camera: Camera, { z, x, y }: Tile) =>
  ({ ...project(camera, { x: x / 2 ** z, y: y / 2 ** z }, 0), side: scale(camera.zoom - z) });

export function paintStreets(sheet: Sheet, tiles: Tile[]): void {
  for (const tile of tiles) paintShapes(sheet, tile);
  if (tiles.length > 0) paintLabels(sheet, tiles);
}

function paintShapes({ ctx, camera, scene }: Sheet, tile: Tile): void {
  const c = palettes[scene.theme];
  const { x, y, side } = placed(camera, tile);
  const snap = (pixels: number) => Math.round(pixels * devicePixelRatio) / devicePixelRatio; // or seams would show
  ctx.save();
  ctx.beginPath();
  ctx.rect(snap(x), snap(y), snap(x + side) - snap(x), snap(y + side) - snap(y));
  ctx.clip();
  ctx.fillStyle = c.land;
  ctx.fill();
  ctx.transform(side, 0, 0, side, x, y);
  for (const { layer, paths } of tile.drawings) {
    if (!shown(layer, camera)) continue;
    ctx.fillStyle = ctx.strokeStyle = c[layer.colour];
    if (layer.draw === "line") ctx.lineWidth = interpolate(layer.size, camera.zoom) / side;
    paths.forEach((path) => (layer.draw === "line" ? ctx.stroke(path) : ctx.fill(path)));
  }
  ctx.restore();
}

/** Writes each name once. Upper layers choose first. */
function paintLabels(sheet: Sheet, tiles: Tile[]): void {
  const { ctx, camera, scene } = sheet;
  const { latin, other } = nameKeys(scene.language);
  const taken: Rect[] = [];
  const written = new Set([""]);
  for (let i = tiles[0].drawings.length - 1; i >= 0; i--) {
    for (const tile of tiles) {
      const { layer, labels } = tile.drawings[i];
      if (labels.length === 0 || !shown(layer, camera)) continue;
      const { x, y, side } = placed(camera, tile);
      ctx.font = font(interpolate(layer.size, camera.zoom));
      for (const label of labels) {
        const at = { x: x + label.x * side, y: y + label.y * side };
        if (label.length * side < 30 || !onScreen(camera, at)) continue;
        const name = first(label.properties, first(label.properties, ["name"]) < afterLatin ? latin : other);
        if (written.has(name) || ctx.measureText(name).width > label.length * side) continue;
        if (write(sheet, taken, name, at, palettes[scene.theme][layer.colour], label.angle)) written.add(name);
      }
    }
  }
}
