// Passes the archive's tiles to MapLibre.
import * as maplibregl from "maplibre-gl";
import { retryAfter, type Archive } from "./archive";

/**
 * An encoded layer "ground" with one square that fills a tile. Every tile gets it, so the built-in map is hidden
 * exactly where the file has tiles, whatever the shape of an extract. Protocol buffers merge when they are joined.
 */
const ground = [
  0x1a, 29, // a layer
  0x78, 2, 0x0a, 6, ...new TextEncoder().encode("ground"), 0x28, 1, // version 2, its name, extent 1
  0x12, 15, 0x18, 3, // a polygon
  0x22, 11, 9, 0, 0, 26, 2, 0, 0, 2, 1, 0, 15, // from 0,0 right, down, left, and back
];

export function feedStreets(map: maplibregl.Map, archive: Archive): void {
  let retry = 0;
  const failed: { z: number; x: number; y: number }[] = [];
  map.once("remove", () => clearTimeout(retry));
  maplibregl.addProtocol("streets", async ({ url }, { signal }) => {
    const [z, x, y] = url.split("/").slice(-3).map(Number);
    const tile = await archive.tile(z, x, y, signal).catch(() => {
      signal.throwIfAborted();
      if (failed.push({ z, x, y }) === 1) {
        retry = window.setTimeout(() => map.refreshTiles("streets", failed.splice(0)), retryAfter);
      }
      return null; // the built-in map shows meanwhile
    });
    if (!tile) return { data: new ArrayBuffer(0) };
    const joined = new Uint8Array(tile.length + ground.length);
    joined.set(tile);
    joined.set(ground, tile.length);
    return { data: joined.buffer };
  });
}
