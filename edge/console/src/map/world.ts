// The map that all views share. This is all that they know of it; map.ts implements it.
import type { Place } from "../api/types";
import type { Theme } from "../ui/theme";

/**
 * Stores in columns, as from GET /v1/map: the nth entry of each column belongs to the same store. A wait is in seconds,
 * or null if it is unknown or the store is closed.
 */
export interface Stores {
  ids: string[];
  lat: number[];
  lng: number[];
  wait_s: (number | null)[];
  /** Whether the wait is based only on what is usual. It is absent if the node does not say. */
  usual?: boolean[];
  /** null: not known */
  open: (boolean | null)[];
  /** How many stores an entry stands for, if there are too many to list. Its wait is then their mean. */
  n?: number[];
}

/** A store's shade is one number: its reported wait in seconds, or one of these values, which get no wait colour. */
export const unknown = -1;
export const closed = -2;
export const usual = -3;
export const shade = (wait: number | null, open: boolean | null, isUsual = false): number =>
  (open === false ? closed : wait === null ? unknown : isUsual ? usual : wait);
export const shadeAt = (s: Stores, i: number): number => shade(s.wait_s[i], s.open[i], s.usual?.[i]);

/** An HTML element at a place. The map moves it. The view decides how it looks and behaves. */
export interface Marker extends Place {
  id: string;
  element: HTMLElement;
  /** "center" (default) is exactly on the place. "bottom" is a label above it, which makes room for earlier labels. */
  anchor?: "center" | "bottom";
}

/** A line along an arc, with an optional arrowhead at its end. */
export interface Line {
  from: Place;
  to: Place;
  /** The name of a theme colour, such as "--accent". */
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
  /** The store that was hit, if any. */
  store: string | null;
}

/** Layers have names, so that the parts of a view do not interfere. An empty list removes a layer. */
export interface WorldMap {
  /** The current surface. */
  readonly kind: "gl" | "canvas";
  /** Stores, gathered in clusters where they are close. */
  setStores(stores: Stores): void;
  /** New shades of stores that are shown. */
  setShades(shades: ReadonlyMap<string, number>): void;
  setMarkers(layer: string, markers: Marker[]): void;
  setLines(layer: string, lines: Line[]): void;
  /** Replaces the circles that show distances. */
  setRings(rings: Ring[]): void;
  setTheme(theme: Theme): void;
  /** The units of the scale. The map takes its language from the page's `lang` by itself. */
  setUnits(units: "km" | "mi"): void;
  /** What is in view. West may be below -180 or east above 180 where the Earth is shown more than once. */
  box(): Box;
  zoom(): number;
  /** Moves so that all the places are in view. It zooms in on a single place. */
  show(places: Place[], options?: { maxZoom?: number; instant?: boolean }): void;
  /** Shows the whole world. */
  home(): void;
  /**
   * onClick and onRest return a function that unsubscribes. Enter on the map clicks its middle. A tap on a cluster
   * zooms in and is not a click.
   */
  onClick(tell: (click: Click) => void): () => void;
  /** Called when the map has come to rest, and once at the beginning. */
  onRest(tell: () => void): () => void;
  /** Puts an element in the map's lower left corner. It returns a function that removes it. */
  addCorner(element: HTMLElement): () => void;
  remove(): void;
}

/** The box for the view of the whole world. */
export const world: Box = { west: -128, south: -46, east: 156, north: 66 };

/** Loads the map's code and starts it in the element. Land and streets follow. */
export async function createMap(host: HTMLElement): Promise<WorldMap> {
  return (await import("./map")).startMap(host);
}
