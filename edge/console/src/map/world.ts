// The map that all views share. This is all that they know of it; map.ts implements it.
import type { Place } from "../api/types";
import type { Theme } from "../ui/theme";

/** Stores in columns, as GET /v1/map answers: the nth entries of all are those of one store. A wait is in seconds; null: closed, or not known. */
export interface Stores {
  ids: string[];
  lat: number[];
  lng: number[];
  wait_s: (number | null)[];
  /** Whether the wait rests on what is usual alone; absent: not said. */
  usual?: boolean[];
  /** null: not known */
  open: (boolean | null)[];
  /** How many stores an entry stands for, where they are too many to have one each; its wait is then their mean. */
  n?: number[];
}

/** What is drawn of a store as one number: its wait in seconds where somebody has reported it, else one of these, which have no colour of a wait. */
export const unknown = -1;
export const closed = -2;
export const usual = -3;
export const shade = (wait: number | null, open: boolean | null, isUsual = false): number => (open === false ? closed : wait === null ? unknown : isUsual ? usual : wait);
export const shadeAt = (s: Stores, i: number): number => shade(s.wait_s[i], s.open[i], s.usual?.[i]);

/** An HTML element at a place. It is moved with the map; what it looks like and does is the view's. */
export interface Marker extends Place {
  id: string;
  element: HTMLElement;
  /** "center" (default) is exactly on the place. "bottom" is a label above it, which makes room for earlier labels. */
  anchor?: "center" | "bottom";
}

/** A line along a bow, with an arrowhead at its end if it has one. */
export interface Line {
  from: Place;
  to: Place;
  /** What it means, by the name of a colour of the theme: "--accent". */
  colour: string;
  /** Pixels. */
  width: number;
  dashed?: boolean;
  arrow?: boolean;
}

/** A circle around a place, with its radius written on its northern edge. */
export interface Ring extends Place {
  metres: number;
  label: string;
}

export interface Box {
  west: number;
  south: number;
  east: number;
  north: number;
}

export interface Click extends Place {
  /** The store that was hit, if it was one. */
  store: string | null;
}

/** Layers have names, so that parts of a view do not touch each other's; an empty list takes one away. */
export interface WorldMap {
  /** What draws it at the moment. */
  readonly kind: "gl" | "canvas";
  /** Stores, gathered in clusters where they are close. */
  setStores(stores: Stores): void;
  /** New shades of stores that are shown. */
  setShades(shades: ReadonlyMap<string, number>): void;
  setMarkers(layer: string, markers: Marker[]): void;
  setLines(layer: string, lines: Line[]): void;
  /** Circles that say how far things are; the list takes the place of the one before. */
  setRings(rings: Ring[]): void;
  setTheme(theme: Theme): void;
  /** The units of the scale. The map takes its language from the page's `lang` by itself. */
  setUnits(units: "km" | "mi"): void;
  /** What is in view. West may be below -180 or east above 180 where the Earth is shown more than once. */
  box(): Box;
  zoom(): number;
  /** Moves so that all the places are in view; one place alone is shown from near. */
  show(places: Place[], options?: { maxZoom?: number; instant?: boolean }): void;
  /** Shows the whole world. */
  home(): void;
  /** Both return what ends it. Enter on the map clicks its middle. A tap on a cluster zooms in and is no click. */
  onClick(tell: (click: Click) => void): () => void;
  /** Called when the map has come to rest, and once at the beginning. */
  onRest(tell: () => void): () => void;
  /** Puts an element in the map's lower left corner; returns what takes it away. */
  addCorner(element: HTMLElement): () => void;
  remove(): void;
}

/** What everything of the world is in. */
export const world: Box = { west: -128, south: -46, east: 156, north: 66 };

/** Loads the map's code and starts it in the element. Land and streets follow. */
export async function createMap(host: HTMLElement): Promise<WorldMap> {
  return (await import("./map")).startMap(host);
}
