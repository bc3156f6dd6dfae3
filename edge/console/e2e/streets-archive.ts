// Makes small PMTiles files. Every tile is the same block: a park, a lake, a house, two streets and two quarters.
import { randomBytes } from "node:crypto";
import { gzipSync } from "node:zlib";
import { fromGeojsonVt } from "@maplibre/vt-pbf";
import { zxyToTileId } from "pmtiles";

/** In the North Sea, so any land on the screen comes from the file. It is the middle of the tile 12/2104/1304. */
export const island = { lat: 54.546, lng: 4.966 };
/** Within the file's bounds, but it has no tiles here. */
export const hole = { lat: 54.546, lng: 5.3 };
const bounds = [4.92, 54.52, 5.5, 54.58];

const point = (x: number, y: number, tags: object) => ({ type: 1, geometry: [[x, y]], tags });
const across = (y: number, tags: object) => ({ type: 2, geometry: [[[0, y], [4096, y]]], tags });
const square = (x: number, y: number, tags: object) =>
  ({ type: 3, geometry: [[[x, y], [x + 900, y], [x + 900, y + 900], [x, y + 900], [x, y]]], tags });

/** Each name has a letter that no other has, because MapLibre draws letter by letter. */
const harbour = { name: "Гавань", "name:en": "Harbœur", "name:de": "Hafenstraße", "name:ja": "ミナト" };
const market = { name: "Torvið", "name:ja": "イチバ" };
const street = { name: "Þorsgata" };

const blocks = {
  protomaps: {
    earth: [square(0, 0, { kind: "earth" })],
    landuse: [square(200, 200, { kind: "park" })],
    water: [square(1500, 200, { kind: "lake" })],
    buildings: [square(2800, 200, { kind: "building" })],
    roads: [across(1500, { kind: "highway" }), across(2500, { kind: "major_road", ...street })],
    places: [point(1000, 3400, { kind: "macrohood", ...harbour }), point(3000, 3400, { kind: "macrohood", ...market })],
  },
  openmaptiles: {
    landcover: [square(200, 200, { class: "grass" })],
    water: [square(1500, 200, { class: "lake" })],
    building: [square(2800, 200, {})],
    transportation: [across(1500, { class: "motorway" }), across(2500, { class: "primary" })],
    transportation_name: [across(2500, { class: "primary", ...street })],
    place: [point(1000, 3400, { class: "suburb", ...harbour }), point(3000, 3400, { class: "suburb", ...market })],
  },
};
export type Schema = keyof typeof blocks;

/** `ballast` adds about so many bytes to each tile. */
export function islandArchive(schema: Schema, ballast = 0): Buffer {
  const layers = { ...blocks[schema], unused: [point(0, 0, { noise: randomBytes(ballast).toString("base64") })] };
  const tile = Object.fromEntries(Object.entries(layers).map(([name, features]) => [name, { features }]));
  const data = gzipSync(fromGeojsonVt(tile as never, { version: 2, extent: 4096 }));
  const tiles = [12, 13, 14].flatMap((z) => {
    const n = 2 ** (z - 12);
    return Array.from({ length: n * n }, (_, i) =>
      ({ z, x: 2104 * n + (i % n), y: 1304 * n + Math.floor(i / n), data }));
  });
  return pack(tiles, bounds, {
    vector_layers: Object.keys(layers).map((id) => ({ id })),
    attribution: '<a href="https://example.org/">&copy; Island survey</a><img src=x onerror=alert(1)>',
  });
}

const varint = (n: number): number[] => (n < 128 ? [n] : [128 + (n % 128), ...varint(Math.floor(n / 128))]);

/** Entries are [tile id, length], in order and without gaps between their bytes. A run of 0 points to a directory. */
function directory(entries: number[][], run: 0 | 1): Buffer {
  const ids = entries.map(([id], i) => id - (entries[i - 1]?.[0] ?? 0));
  const columns = [ids, entries.map(() => run), entries.map((e) => e[1]), entries.map((_, i) => (i === 0 ? 1 : 0))];
  return gzipSync(Buffer.from([entries.length, ...columns.flat()].flatMap(varint)));
}

/** Packs gzipped tiles behind a leaf directory, as in a large file. */
export function pack(tiles: { z: number; x: number; y: number; data: Buffer }[], box: number[], metadata: object) {
  const sorted = tiles.map((t) => ({ ...t, id: zxyToTileId(t.z, t.x, t.y) })).sort((a, b) => a.id - b.id);
  const leaf = directory(sorted.map((t) => [t.id, t.data.length]), 1);
  const root = directory([[sorted[0].id, leaf.length]], 0);
  const sections = [root, gzipSync(JSON.stringify(metadata)), leaf, Buffer.concat(sorted.map((t) => t.data))];
  const header = Buffer.alloc(127);
  header.write("PMTiles\x03");
  let offset = header.length;
  sections.forEach(({ length }, i) => {
    header.writeUInt32LE(offset, 8 + 16 * i);
    header.writeUInt32LE(length, 16 + 16 * i);
    offset += length;
  });
  header.set([1, 2, 2, 1, sorted[0].z, sorted.at(-1)!.z], 96); // in order, gzip twice, vector tiles, the zooms
  box.forEach((degrees, i) => header.writeInt32LE(Math.round(degrees * 1e7), 102 + 4 * i));
  return Buffer.concat([header, ...sections]);
}
