// The people's page at 400 kbit/s. Bytes and the order of loading are asserted; times are printed.
import type { Page } from "@playwright/test";
import { expect } from "./look";
import { berlin, byWait, installed, listed, step, test } from "./town";

test.use({ trace: "off" }); // a trace would be measured too

test.beforeEach(({ page }) =>
  page.addInitScript(() => {
    new MutationObserver(() => {
      for (const part of [".row", ".connection.online", ".map .pin", ".legend-live", ".maplibregl-canvas"]) {
        if (document.querySelector(part) && performance.getEntriesByName(part).length === 0) performance.mark(part);
      }
    }).observe(document, { subtree: true, childList: true });
  }),
);

/** When a part first appeared, and what the page had asked for by then and has received since. */
async function until(page: Page, part: string) {
  await page.locator(part).first().waitFor({ state: "attached" });
  return page.evaluate((part) => {
    const [{ startTime }] = performance.getEntriesByName(part);
    const all = ["navigation", "resource"].flatMap((type) => performance.getEntriesByType(type));
    const asked = (all as PerformanceResourceTiming[]).filter((e) => e.startTime < startTime);
    const bytes = asked.reduce((sum, e) => sum + e.transferSize, 0);
    return { ms: Math.round(startTime), bytes, names: asked.map((e) => e.name) };
  }, part);
}

test("19 come for the first time: the list, then the map", async ({ page, visit, wifi }) => {
  wifi.slow = true;
  await visit(berlin);
  await listed(page).toEqual(byWait);
  await step(page, "1-list");
  const map = await until(page, ".legend-live");
  await step(page, "2-map");
  wifi.slow = false;
  await until(page, ".maplibregl-canvas");
  const list = await until(page, ".row");
  console.log(`400 kbit/s: the list after ${list.ms} ms and ${list.bytes} bytes`);
  console.log(`400 kbit/s: the map with its stores after ${map.ms} ms and ${map.bytes} bytes`);
  expect(list.bytes).toBeLessThan(80_000); // 2 s carry 100 kB, less the round trips
  expect(list.names.filter((name) => /\/map|\.json|stats|manage|operate/.test(name))).toEqual([]);
  expect(list.names.filter((name) => name.includes("/v1/nearby"))).toHaveLength(1);
  expect((await until(page, ".map .pin")).names.filter((name) => /maplibre|v1\/map/.test(name))).toEqual([]);
  expect(wifi.log.filter((line) => line.includes("/v1/map ")), "reads of all stores on Earth").toEqual([]);
});

test("20 come again", async ({ page, context, visit, wifi }) => {
  await visit(berlin);
  await installed(page);
  await page.goto("about:blank");
  await (await context.newCDPSession(page)).send("Network.clearBrowserCache"); // the worker alone must do
  wifi.slow = true;
  wifi.log.length = 0;
  await visit();
  const [list, live] = [await until(page, ".row"), await until(page, ".connection.online")];
  await listed(page).toEqual(byWait);
  await step(page, "1-list");
  console.log(`400 kbit/s, second visit: the list after ${list.ms} ms, the node's first answer after ${live.ms} ms`);
  const code = list.names.filter((name) => /assets\/.*(js|css)$/.test(name)).map((name) => new URL(name).pathname);
  expect(code).not.toEqual([]);
  expect(code.filter((path) => wifi.log.some((line) => line.startsWith(path))), "downloaded again").toEqual([]);
});
