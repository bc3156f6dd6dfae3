// The map, on both surfaces: streets, names, clusters, labels, and the order of loading.
import { writeFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import { PNG } from "pngjs";
import { palettes } from "../src/map/colours";
import { barriers, expect, test as base } from "./look";
import { startNode, startPlanet, type Store } from "./service";
import { hole, island, islandArchive, type Schema } from "./streets-archive";
import { Wifi } from "./wifi";

type Place = typeof island;

function saved(archive: Buffer): string {
  const file = base.info().outputPath("island.pmtiles");
  writeFileSync(file, archive);
  return file;
}

/** Five stores in a row from west to east, `step` degrees apart. */
const storesAt = (name: string, { lat, lng }: Place, step = 0.0043): Store[] =>
  [-2, -1, 0, 1, 2].map((n, i) => ({ id: `${name}${i}`, name, lat, lng: lng + n * step, hours: "24/7" }));

/** `serve` starts a node under a path of a proxy. */
const test = base.extend<{ serve: (stores: Store[], ...args: string[]) => Promise<Wifi> }>({
  serve: async ({ page, node, watch }, use) => {
    let wifi: Wifi | undefined;
    watch.forgive(/GPU stall/); // screenshots cause it
    await use(async (stores, ...args) => {
      const api = await node(...args);
      await api.load(stores);
      for (const [i, s] of stores.entries()) await api.report(s.id, 1 + (i % 5));
      wifi = new Wifi(new URL(api.url));
      await wifi.listen();
      watch.allow(new URL(api.url).host, new URL(wifi.url).host);
      return wifi;
    });
    await page.goto("about:blank");
    wifi?.end();
  },
});
test.use({ viewport: { width: 1000, height: 640 }, contextOptions: { reducedMotion: "reduce" } });

const webgl = () => test.info().project.name === "webgl";
const visit = (page: Page, wifi: Wifi, at: Place) => page.goto(`${wifi.url}/#people/${at.lat},${at.lng}`);
const finalSurface = (page: Page) =>
  expect(page.locator(".map")).toHaveAttribute("data-surface", webgl() ? "gl" : "canvas");
const picture = (page: Page, name: string) => page.screenshot({ path: test.info().outputPath(`${name}.png`) });

/** The pixels of the map, as [x, y] on the page, by their colour. */
async function pixels(page: Page): Promise<Map<string, number[][]>> {
  const clip = (await page.locator(".map").boundingBox())!;
  const { data, width } = PNG.sync.read(await page.screenshot({ clip }));
  const found = new Map<string, number[][]>();
  for (let i = 0; i < data.length / 4; i += 3) { // a third of them is enough
    const colour = `#${data.toString("hex", 4 * i, 4 * i + 3)}`;
    if (!found.has(colour)) found.set(colour, []);
    found.get(colour)!.push([clip.x + (i % width), clip.y + Math.floor(i / width)]);
  }
  return found;
}

const town = ["building", "green", "highway", "land", "mainRoad", "sea"] as const;

/** Which of the town's parts are on the screen. */
const parts = (page: Page, theme: "light" | "dark" = "light") =>
  expect.poll(async () => {
    const all = await pixels(page);
    return town.filter((part) => (all.get(palettes[theme][part])?.length ?? 0) > 150);
  });

/** Records the text that is drawn. Only single letters count with WebGL: whole names come from the plain surface. */
async function lettering(page: Page) {
  await page.addInitScript((single) => {
    const texts = new Set<string>();
    Object.assign(window, { texts });
    for (const { prototype } of [CanvasRenderingContext2D, OffscreenCanvasRenderingContext2D]) {
      const { fillText } = prototype;
      prototype.fillText = function (text, x, y) {
        if (!single || text.length === 1) texts.add(text);
        fillText.call(this, text, x, y);
      };
    }
  }, webgl());
  return () => page.evaluate<string>("[...texts].join()");
}

const speak = (page: Page, language: string) => page.locator(".top select").selectOption(language);

for (const schema of ["protomaps", "openmaptiles"] satisfies Schema[]) {
  test(`draws ${schema} by day and night, in the reader's script`, async ({ page, serve }) => {
    const wifi = await serve(storesAt("island", island), "--map", saved(islandArchive(schema)));
    const written = await lettering(page);
    await visit(page, wifi, island);
    await speak(page, "fr"); // no name is French
    await finalSurface(page);
    await parts(page).toEqual(town);
    for (const letter of "Þðœ") await expect.poll(written).toContain(letter);
    await picture(page, "day");
    await expect(page.getByRole("link", { name: "© Island survey" })).toBeInViewport();
    await expect(page.locator(".map img")).toHaveCount(0);
    expect(wifi.log.some((line) => line.includes("noto-sans-latin.woff2"))).toBe(webgl());

    expect(await written()).not.toMatch(/[Гßミ]/);
    await speak(page, "de");
    await expect.poll(written).toContain("ß");
    await speak(page, "ja");
    await expect.poll(written).toContain("ミ");
    await expect(page.getByRole("button", { name: "拡大" })).toBeVisible();
    await page.emulateMedia({ colorScheme: "dark" });
    await parts(page, "dark").toEqual(town);
    if (schema === "protomaps") expect(await barriers(page)).toEqual([]);
    await picture(page, "night");
  });
}

test("shows the built-in map outside an extract, and while tiles fail", async ({ page, serve, watch }) => {
  const berlin = { lat: 52.52, lng: 13.41 };
  const stores = Object.entries({ island, hole, berlin }).flatMap(([name, at]) => storesAt(name, at));
  const wifi = await serve(stores, "--map", saved(islandArchive("openmaptiles")));
  watch.forgive(/ERR_FAILED.*pmtiles/);
  await page.context().route(/\.pmtiles/, (route) => route.abort());
  await visit(page, wifi, island);
  await finalSurface(page);
  await parts(page).toEqual(["sea"]);
  await page.context().unrouteAll();
  await parts(page).toEqual(town);
  await visit(page, wifi, hole);
  await parts(page).toEqual(["sea"]);
  await visit(page, wifi, berlin);
  await parts(page).toEqual(["land"]);
});

test("a tap on a cluster zooms into it", async ({ page, serve }) => {
  const wifi = await serve(storesAt("basel", { lat: 47.56, lng: 7.59 }, 0.01));
  await page.goto(`${wifi.url}/`);
  await finalSurface(page);
  const address = page.url();
  const tapDot = async () => {
    const legend = (await page.locator(".legend").boundingBox())!;
    const strong = (colour: string) => parseInt(colour.slice(3, 5), 16) - parseInt(colour.slice(5), 16) > 80;
    const dots = async () =>
      [...(await pixels(page))].flatMap(([colour, at]) => (strong(colour) ? at : [])).filter(([, y]) => y < legend.y);
    await expect.poll(dots).not.toEqual([]);
    const [[x, y]] = await dots();
    await page.mouse.click(x, y);
  };
  await tapDot();
  await expect(page.locator(".map-scale")).toHaveText(/ (m|ft)$|^1 km$/);
  await expect(page.locator(".legend-live")).toContainText("5");
  expect(page.url(), "the tap chose no place").toBe(address);
  await expect(async () => {
    await tapDot();
    await expect(page.locator(".store h1")).toHaveText("basel", { timeout: 5_000 });
  }).toPass();
});

test("countries have the reader's names", async ({ page, serve }) => {
  const written = await lettering(page);
  await page.goto(`${(await serve(storesAt("island", island))).url}/`);
  await finalSurface(page);
  await expect(page.locator(".legend-live")).toBeVisible();
  await speak(page, "ja");
  await picture(page, "world");
  await page.getByRole("button", { name: "拡大" }).dblclick();
  await expect.poll(written).toMatch(/[ァ-ン]/);
});

test("labels of stores in one house do not overlap, in any order", async ({ page, serve }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  await visit(page, await serve(storesAt("mall", island, 0.0001)), island);
  await finalSurface(page);
  const overlapping = () =>
    page.locator(".pin, .map-zoom, .map-foot, .legend").evaluateAll((all) => {
      const boxes = all.map((e) => e.getBoundingClientRect());
      const meet = (a: DOMRect, b: DOMRect) =>
        a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
      return boxes.filter((a) => boxes.some((b) => a !== b && meet(a, b))).length;
    });
  for (const [order, first] of [["Nearest", "mall2"], ["Shortest", "mall0"]]) {
    await page.locator(".segmented").getByText(order).click();
    await expect(page.locator(".row").first()).toHaveAttribute("data-store", first);
    await expect(page.locator(".pin")).toHaveCount(5);
    await expect.poll(overlapping).toBe(0);
    for (const pin of await page.locator(".pin").all()) await expect(pin).toBeInViewport({ ratio: 1 });
    await picture(page, order);
  }
});

test("streets come first at 400 kbit/s, and MapLibre takes over in place", async ({ page, serve }) => {
  test.skip(!webgl());
  await page.setViewportSize({ width: 390, height: 844 });
  const wifi = await serve(storesAt("island", island), "--map", saved(islandArchive("protomaps", 90_000))); // a city's
  let release = () => {};
  wifi.holds = { urls: /assets\/countries/, until: new Promise<void>((done) => (release = done)) };
  wifi.slow = true;
  await visit(page, wifi, island);
  const first = await page.waitForFunction(() => {
    const all = performance.getEntriesByType("resource") as PerformanceResourceTiming[];
    const tile = all.find((e) => e.name.includes(".pmtiles") && e.encodedBodySize > 90_000);
    if (!tile) return null;
    const start = all.find((e) => e.name.includes("assets/map-"))!.startTime;
    const before = all.filter((e) => e.startTime >= start && e.startTime <= tile.startTime);
    return { ms: Math.round(tile.responseEnd), bytes: before.reduce((sum, e) => sum + e.transferSize, 0) };
  });
  const { ms, bytes } = (await first.jsonValue())!;
  console.log(`400 kbit/s: streets after ${ms} ms, ${bytes} bytes after the list`);
  expect(bytes).toBeLessThan(170_000);
  const asked = wifi.log.slice(0, wifi.log.findIndex((line) => line.includes(".pmtiles")));
  expect(asked.filter((line) => /maplibre|countries/.test(line))).toEqual([]);
  expect(wifi.log.filter((line) => /assets\/common.*app-worker/.test(line)), "downloaded twice").toEqual([]);
  wifi.slow = false;
  await parts(page).toContain("green");
  await picture(page, "plain");

  const pin = page.locator(".pin").first();
  const place = async () => (await page.locator(".you").boundingBox())!.x;
  const start = await place();
  await page.locator(".plain-map").press("ArrowLeft");
  await pin.focus();
  release();
  await finalSurface(page);
  expect(Math.abs((await place()) - start - 100)).toBeLessThanOrEqual(1);
  await expect(pin).toBeFocused();
  await parts(page).toContain("green");
  await picture(page, "webgl");
});

test("a node does not start with a file that is cut off", async () => {
  test.skip(webgl());
  const file = saved(islandArchive("protomaps").subarray(0, -1));
  await expect(startNode("--map", file)).rejects.toThrow(/--map: .*island.pmtiles: the file is cut off/);
  await expect(startPlanet("--map", file)).rejects.toThrow(/--map: .*the file is cut off/);
});
