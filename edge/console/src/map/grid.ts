// Clusters for the plain surface.
import { scale, toX, toY, type Point } from "./camera";
import { apartFrom, clusterReach } from "./surface";
import { shadeAt, unknown, type Stores } from "./world";

export interface Cluster extends Point {
  count: number;
  /** The mean wait of the stores that have reported, or shade() of a single store. */
  shade: number;
  /** Indexes of its stores. */
  members: number[];
}

const row = 2 ** 15; // more squares than the world is wide at any level with clusters
const neighbours = [0, -1, 1].flatMap((x) => [0, -1, 1].map((y) => x * row + y));

/** Each store joins a cluster whose first store is within reach, or starts one. A grid finds the clusters nearby. */
export function clusters(s: Stores, level: number): Cluster[] {
  const points = s.ids.map((_, i) => ({ x: toX(s.lng[i]), y: toY(s.lat[i]) }));
  if (level >= apartFrom) return points.map((_, i) => summarize(s, points, [i]));
  const reach = clusterReach / scale(level);
  const squares = new Map<number, number[][]>();
  points.forEach(({ x, y }, i) => {
    const key = Math.floor(x / reach) * row + Math.floor(y / reach);
    const reaches = (group: number[]) => (points[group[0]].x - x) ** 2 + (points[group[0]].y - y) ** 2 <= reach ** 2;
    for (const step of neighbours) {
      const group = squares.get(key + step)?.find(reaches);
      if (group) return void group.push(i);
    }
    squares.set(key, [...(squares.get(key) ?? []), [i]]);
  });
  return [...squares.values()].flat().map((members) => summarize(s, points, members));
}

function summarize(s: Stores, points: Point[], members: number[]): Cluster {
  let [x, y, count, waits, known] = [0, 0, 0, 0, 0];
  for (const i of members) {
    const n = s.n?.[i] ?? 1;
    const shade = shadeAt(s, i);
    x += n * points[i].x;
    y += n * points[i].y;
    count += n;
    waits += n * Math.max(shade, 0);
    known += shade >= 0 ? n : 0;
  }
  const shade = count === 1 ? shadeAt(s, members[0]) : known > 0 ? waits / known : unknown;
  return { x: x / count, y: y / count, count, shade, members };
}
