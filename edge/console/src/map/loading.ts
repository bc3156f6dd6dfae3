// The order in which the map loads. One thing comes at a time, so a slow network brings the most useful first.
import citiesURL from "./cities.json?url";
import countriesURL from "./countries.json?url";
import { readCities, readLand, type CitiesFile, type LandFile } from "./land";
import outlineURL from "./outline.json?url";
import { Archive, type ArchiveInfo } from "./streets/archive";
import type { Scene } from "./surface";

/** Fills the scene. Street tiles in view load before each further step. `tiles` resolves when none is missing. */
export async function loadScene(change: (c: Partial<Scene>) => void, tiles: () => Promise<void>, end: AbortSignal) {
  const retries: Promise<void>[] = [];
  async function step<T>(url: string, read: (json: T) => Partial<Scene>) {
    const attempt = () => get<T>(url, end).then((json) => void (json && change(read(json))));
    // A step that failed does not hold up the next: offline, that one may be in a cache.
    await attempt().catch(() => retries.push(retry(attempt, end)));
    await tiles();
  }
  await step("streets/map.json", (info: ArchiveInfo) => ({ streets: new Archive(info) }));
  await step(outlineURL, (json: LandFile) => ({ outline: readLand(json) }));
  await step(citiesURL, (json: CitiesFile) => ({ cities: readCities(json) }));
  await step(countriesURL, (json: LandFile) => ({ land: readLand(json) }));
  await Promise.all(retries);
}

/** Returns null for a file that the node does not have. */
async function get<T>(url: string, signal: AbortSignal): Promise<T | null> {
  const response = await fetch(url, { signal, priority: "low" });
  if (response.status === 404) return null;
  if (!response.ok) throw new Error(`${url} answers ${response.status}`);
  return response.json();
}

async function retry(attempt: () => Promise<void>, end: AbortSignal): Promise<void> {
  for (let seconds = 1; !end.aborted; seconds = Math.min(2 * seconds, 15)) {
    await new Promise((done) => setTimeout(done, seconds * 1000));
    if (await attempt().then(() => true, () => false)) return;
  }
}

/** Loads MapLibre. Returns null if the browser has no WebGL. */
export async function loadGL() {
  const gl = document.createElement("canvas").getContext("webgl2");
  gl?.getExtension("WEBGL_lose_context")?.loseContext();
  return gl && import("./gl");
}
