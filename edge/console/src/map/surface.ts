// A surface draws a scene and follows gestures. There are two: canvas.ts and gl.ts.
import type { Place } from "../api/types";
import type { Theme } from "../ui/theme";
import type { Camera, Stops } from "./camera";
import type { City, Land } from "./land";
import type { Archive } from "./streets/archive";
import type { Click, Line, Ring, Stores } from "./world";

/** Everything that is drawn. It outlives a surface. */
export interface Scene {
  theme: Theme;
  language: string;
  units: "km" | "mi";
  /** Coarse land for the view from afar, with the countries' labels. */
  outline: Land | null;
  land: Land | null;
  cities: City[];
  streets: Archive | null;
  stores: Stores;
  /** Changes since `stores` was set. An update holds only the newest. */
  shades: ReadonlyMap<string, number>;
  lines: Line[];
  rings: Ring[];
}

export interface SurfaceEvents {
  move(): void;
  rest(): void;
  click(click: Click): void;
  /** A cluster of these stores was tapped. */
  cluster(members: Place[]): void;
}

export interface Surface {
  readonly kind: "gl" | "canvas";
  readonly element: HTMLElement;
  /** Takes the keyboard's focus. */
  readonly canvas: HTMLCanvasElement;
  camera(): Camera;
  /** A surface may ignore the duration and jump. */
  moveTo(camera: Camera, milliseconds: number): void;
  /** Called after these parts of the scene have changed. */
  update(changed: Partial<Scene>): void;
  remove(): void;
}

/** Stores within this many pixels form a cluster, below the zoom `apartFrom`. */
export const clusterReach = 44;
export const apartFrom = 11;
/** Pixels by which a finger may miss a dot. */
export const tapMargin = 8;
/** Pixels, by zoom. */
export const storeRadius: Stops = [[2, 3.5], [8, 5], [13, 8]];
/** Pixels, by log10 of the number of stores. */
export const clusterRadius: Stops = [[0, 8], [1, 13], [2, 18], [3, 26], [4, 36], [6, 44]];
