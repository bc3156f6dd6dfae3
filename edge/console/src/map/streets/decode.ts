// Turns a vector tile into paths and labels for the plain canvas. A tile reaches from 0 to 1.
import { VectorTile } from "@mapbox/vector-tile";
import { PbfReader } from "pbf";
import type { Point } from "../camera";
import { trace } from "../paint";
import { kindKeys, rankKeys, tunnel, type Layer } from "./layers";

type Properties = Record<string, string | number | boolean>;

/** Room for a name: a point, or the middle of a straight stretch of road. */
interface Label extends Point {
  angle: number;
  length: number;
  properties: Properties;
}

/** What a tile has for one layer of the style. */
export interface Drawing {
  layer: Layer;
  /** Many small paths draw faster than one large one. */
  paths: Path2D[];
  /** The most important first. */
  labels: Label[];
}

export const first = (p: Properties, keys: string[]): string => String(p[keys.find((key) => key in p) ?? ""] ?? "");

const geometryTypes = { name: 1, line: 2, along: 2, area: 3 };

export function decode(bytes: Uint8Array, layers: Layer[]): Drawing[] {
  const tile = new VectorTile(new PbfReader(bytes));
  return layers.map((layer) => {
    const source = tile.layers[layer.source];
    const paths: Path2D[] = [];
    const labels: Label[] = [];
    for (let i = 0; i < (source?.length ?? 0); i++) {
      const feature = source.feature(i);
      const { properties, type, extent } = feature;
      if (type !== geometryTypes[layer.draw]) continue;
      if (layer.kinds.length > 0 && !layer.kinds.includes(first(properties, kindKeys))) continue;
      if (!layer.tunnels && tunnel.values.includes(first(properties, tunnel.keys))) continue;
      const lines = feature.loadGeometry().map((line) => line.map(({ x, y }) => ({ x: x / extent, y: y / extent })));
      if (layer.draw === "name") labels.push({ ...lines[0][0], angle: 0, length: Infinity, properties });
      else if (layer.draw === "along") labels.push(...lines.flatMap(stretches).map((s) => ({ ...s, properties })));
      else paths.push(trace(lines));
    }
    const rank = (l: Label) => (layer.draw === "name" ? Number(first(l.properties, rankKeys) || 99) : -l.length);
    const inside = labels.filter(({ x, y }) => x >= 0 && x < 1 && y >= 0 && y < 1);
    return { layer, paths, labels: inside.sort((a, b) => rank(a) - rank(b)) };
  });
}

/** Cuts a line where it bends. */
function stretches(line: Point[]): Omit<Label, "properties">[] {
  const heading = (from: number, to: number) => Math.atan2(line[to].y - line[from].y, line[to].x - line[from].x);
  const found = [];
  for (let start = 0, end = 1; end < line.length; end++) {
    if (end + 1 < line.length && Math.cos(heading(start, end) - heading(end, end + 1)) > 0.97) continue;
    const { x, y } = line[start];
    const [dx, dy] = [line[end].x - x, line[end].y - y];
    found.push({ x: x + dx / 2, y: y + dy / 2, angle: Math.atan(dy / dx), length: Math.hypot(dx, dy) });
    start = end;
  }
  return found;
}
