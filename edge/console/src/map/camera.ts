// The projection: Web Mercator, with the world from 0 to 1 in x and y.
import type { Place } from "../api/types";
import { wrap } from "./geo";
import type { Box } from "./world";

export interface Point {
  x: number;
  y: number;
}

/** The middle of the map, its zoom, and its size in pixels. */
export interface Camera extends Point {
  zoom: number;
  width: number;
  height: number;
}

export const [minZoom, maxZoom] = [0, 17];

export const sizeOf = (host: HTMLElement) => ({ width: host.clientWidth, height: host.clientHeight });

export const clamp = (value: number, low: number, high: number): number => Math.max(low, Math.min(high, value));

export const toX = (lng: number): number => (lng + 180) / 360;
export const toY = (lat: number): number =>
  0.5 - Math.atanh(Math.sin((clamp(lat, -85.05, 85.05) * Math.PI) / 180)) / (2 * Math.PI);
export const toLng = (x: number): number => x * 360 - 180;
export const toLat = (y: number): number => (Math.atan(Math.sinh(Math.PI * (1 - 2 * y))) * 180) / Math.PI;
export const toPoint = (p: Place): Point => ({ x: toX(p.lng), y: toY(p.lat) });

/** The width of the world in pixels, as in MapLibre. */
export const scale = (zoom: number): number => 512 * 2 ** zoom;

export const metresPerPixel = (c: Camera): number =>
  (40_030_229 * Math.cos((toLat(c.y) * Math.PI) / 180)) / scale(c.zoom);

/** The pixel of a point, in the given copy of the world or else in the nearest. */
export function project(c: Camera, p: Point, copy = Math.round(c.x - p.x)): Point {
  return { x: c.width / 2 + (p.x + copy - c.x) * scale(c.zoom), y: c.height / 2 + (p.y - c.y) * scale(c.zoom) };
}

export function unproject(c: Camera, pixel: Point): Place {
  const s = scale(c.zoom);
  return { lng: wrap(toLng(c.x + (pixel.x - c.width / 2) / s)), lat: toLat(c.y + (pixel.y - c.height / 2) / s) };
}

export const onScreen = (c: Camera, { x, y }: Point, margin = 0): boolean =>
  x >= -margin && x <= c.width + margin && y >= -margin && y <= c.height + margin;

/** The copies of the world that are in view. */
export function copies(c: Camera): number[] {
  const half = c.width / 2 / scale(c.zoom);
  const first = Math.floor(c.x - half);
  return Array.from({ length: Math.floor(c.x + half) - first + 1 }, (_, i) => first + i);
}

export function inView(c: Camera): Box {
  const [w, h] = [c.width / 2 / scale(c.zoom), c.height / 2 / scale(c.zoom)];
  return { west: toLng(c.x - w), east: toLng(c.x + w), north: toLat(c.y - h), south: toLat(c.y + h) };
}

/** The camera that shows a box with `padding` pixels around it, at a zoom of `most` or less. */
export function fit(c: Camera, b: Box, most: number, padding = Math.min(90, c.width / 6, c.height / 6)): Camera {
  const [x0, x1, y0, y1] = [toX(b.west), toX(b.east), toY(b.north), toY(b.south)];
  const room = (pixels: number) => Math.max(60, pixels - 2 * padding);
  const zoom = Math.log2(Math.min(room(c.width) / (x1 - x0), room(c.height) / (y1 - y0)) / scale(0));
  return { ...c, x: (x0 + x1) / 2, y: (y0 + y1) / 2, zoom: clamp(zoom, minZoom, most) };
}

/** Pairs of an input and its output, in order. Between them the output is linear. */
export type Stops = [number, number][];

export function interpolate(stops: Stops, input: number): number {
  const next = stops.findIndex(([at]) => input <= at);
  if (next <= 0) return stops.at(next)![1];
  const [[from, a], [to, b]] = [stops[next - 1], stops[next]];
  return a + ((b - a) * (input - from)) / (to - from);
}
