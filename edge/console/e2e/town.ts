// What the tests of the people's page share: one node with a few towns, and a phone in front of it.
import type { Page } from "@playwright/test";
import { barriers, expect, test as base } from "./look";
import { startNode, type Api, type Store } from "./service";
import { overflowing } from "./shops";
import { Wifi } from "./wifi";

/** A zone in which it is between 10:00 and 16:00 now. */
const quarter = Math.floor(((new Date().getUTCHours() + 2) % 24) / 6);
const timezone = ["Pacific/Tarawa", "Asia/Dhaka", "Atlantic/Reykjavik", "America/Guatemala"][quarter];

function store(id: string, name: string, lat: number, lng: number, at: string, hours = "Mo-Su 07:00-21:30"): Store {
  const [street, postcode, city] = at.split(", ");
  const address = { street, postcode, city, country: "DE" };
  return { id, name, lat, lng, hours, timezone, service_s: 60, address, phone: "+49 30 5550" };
}

/** Each store, and how many wait there. */
const stores: [Store, number][] = [
  [store("corner", "Corner Bakery", 52.521, 13.411, "Rathausstraße 5, 10178, Berlin"), 24],
  [store("market", "Market Deli", 52.5222, 13.406, "Spandauer Straße 2, 10178, Berlin"), 4],
  [store("river", "River Café", 52.512, 13.414, "Wallstraße 60, 10179, Berlin"), 1],
  [store("kiosk", "Kiosk <b>24</b>", 52.525, 13.418, "Otto-Braun-Straße 65, 10178, Berlin", ""), 7],
  [store("noodle", "Noodle Bar", 52.517, 13.399, "Kurstraße 36, 10117, Berlin"), 12],
  [store("night", "Night Grill", 52.5185, 13.412, "Klosterstraße 44, 10179, Berlin", "Mo-Su 22:00-23:30"), 0],
  [store("park", "Park Pizza", 52.545, 13.42, "Pappelallee 9, 10437, Berlin"), 0],
  [store("isar", "Isar Brezn", 48.137, 11.575, "Tal 4, 80331, München"), 2],
  [store("harbour", "Harbour Fish", 54.476, 9.048, "Hafenstraße 1, 25813, Husum", "Mo-Su 22:00-23:30"), 0],
];

export const berlin = "#people/52.520,13.410?near=Berlin";
export const byWait = ["river", "market", "kiosk", "noodle", "corner"];

export async function fill(api: Api): Promise<void> {
  await api.load(stores.map(([s]) => s));
  const updates = Array.from({ length: 8 * 24 }, (_, i) => ({
    id: "river",
    length: 1 + (i % 3),
    observed_at: new Date(Date.now() - (8 * 24 - i) * 3_600_000).toISOString(),
  }));
  await api.ask("POST", "/v1/queues", JSON.stringify({ updates }));
}

export const test = base.extend<{ wifi: Wifi; visit: (hash?: string) => Promise<unknown> }, { town: Api }>({
  town: [
    async ({}, use) => {
      const node = await startNode();
      await fill(node);
      await use(node);
      await node.end();
    },
    { scope: "worker" },
  ],
  wifi: async ({ town, watch }, use) => {
    const updates = stores.map(([{ id }, length]) => ({ id, length }));
    await town.ask("POST", "/v1/queues", JSON.stringify({ updates }));
    const wifi = new Wifi(new URL(town.url));
    await wifi.listen();
    watch.allow(new URL(wifi.url).host);
    watch.forgive(/net::ERR_/, /WebSocket connection/, /Failed to fetch|FetchEvent|Manifest|preload CSS/); // while cut
    await use(wifi);
    expect.soft(watch.complaints).toEqual([]);
    watch.forgive(/^/); // whatever is still loading breaks now
    wifi.end();
  },
  visit: ({ page, wifi }, use) => use((hash = "") => page.goto(`${wifi.url}/${hash}`)),
  viewport: { width: 390, height: 760 },
  hasTouch: true,
  locale: "en-IE", // kilometres and 24 hours
});

export const row = (page: Page, id: string) => page.locator(`.row[data-store="${id}"]`);
export const heading = (page: Page) => page.getByRole("heading", { level: 1 });
export const field = (page: Page) => page.getByRole("search").getByRole("combobox");
export const listed = (page: Page) =>
  expect.poll(() => page.locator(".row").evaluateAll((rows) => rows.map((r) => r.dataset.store)));
export const installed = (page: Page) =>
  expect.poll(() => page.evaluate(async () => (await navigator.serviceWorker.ready).active?.state)).toBe("activated");

export async function search(page: Page, text: string): Promise<void> {
  await field(page).fill(text);
  await field(page).press("Enter");
}

/** Takes a picture of a step. No button or paragraph is cut off, and the panel does not scroll sideways. */
export async function step(page: Page, name: string): Promise<void> {
  expect.soft(await overflowing(page, "html, .panel, .panel :is(button, p):not(.visually-hidden)"), name).toEqual([]);
  await page.screenshot({ path: test.info().outputPath(`${name}.png`) });
}

/** A step that shows a new kind of view: axe finds nothing at all in it. */
export async function view(page: Page, name: string): Promise<void> {
  expect.soft(await barriers(page, true), name).toEqual([]);
  await step(page, name);
}
