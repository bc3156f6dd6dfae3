// The colours of the map. Waits go from teal through yellow to red. These differ in lightness, so people with any
// colour vision can tell them apart.
import type { Theme } from "../ui/theme";

/** Waits in seconds and their colours. Colours in between are interpolated. */
export const waitStops: [number, string][] = [
  [0, "#1fb5a3"],
  [150, "#9acb55"],
  [360, "#f6c945"],
  [660, "#f28b3a"],
  [1080, "#dc3f57"],
];
export const unknownWait = "#93a1b3";

/** The base map is pale, so that only waits have strong colours. */
const light = {
  sea: "#d3e3ef", land: "#f7f6f2", border: "#c5ccd3", label: "#8a95a1", city: "#4d5a67", halo: "#f7f6f2",
  ring: "#ffffff", clusterInk: "#10202f",
  green: "#d9ead0", building: "#eae7e0", kerb: "#d9d6cf", road: "#ffffff", mainRoad: "#fff8de", highway: "#f6e5bd",
  streetName: "#646e78", waterName: "#4a7296",
};
export type Palette = typeof light;

const dark: Palette = {
  sea: "#0d1620", land: "#1b2632", border: "#33424f", label: "#6f7f8e", city: "#a9b7c4", halo: "#1b2632",
  ring: "#0d1620", clusterInk: "#0a141d",
  green: "#1a302f", building: "#222f3c", kerb: "#293745", road: "#334353", mainRoad: "#435567", highway: "#5b6270",
  streetName: "#9aa9b7", waterName: "#7ba3c7",
};
export const palettes: Record<Theme, Palette> = { light, dark };

/** The value of a CSS variable of the page, such as "--accent". */
export const themeColour = (name: string): string =>
  getComputedStyle(document.documentElement).getPropertyValue(name).trim() || "#888888";

function rgb(hex: string): [number, number, number] {
  const n = parseInt(hex.slice(1), 16);
  return [n >> 16, (n >> 8) & 255, n & 255];
}

/** The colour of a wait, for what is not drawn by MapLibre. */
export function waitColour(wait: number | null | undefined): string {
  if (wait === null || wait === undefined) return unknownWait;
  let i = waitStops.findIndex(([s]) => wait <= s);
  if (i === 0) return waitStops[0][1];
  if (i < 0) return waitStops[waitStops.length - 1][1];
  const [from, a] = waitStops[i - 1];
  const [to, b] = waitStops[i];
  const t = (wait - from) / (to - from);
  const [x, y] = [rgb(a), rgb(b)];
  return `rgb(${x.map((v, k) => Math.round(v + (y[k] - v) * t)).join(" ")})`;
}
