// How smoothly the map moves with 25,000 stores.
import { expect, open, test } from "./look";
import type { Store } from "./service";

/** Figures are asserted only where the machine is known to be quiet. */
const strict = process.env.SHORTLINE_TEST_LONG === "1";
/** The time limit for any task of the page, in milliseconds. */
const limit = 200;

test.use({ trace: "off" }); // a trace would be measured too

test("pans and zooms over 25,000 stores", async ({ page, watch, node }) => {
  const count = 25_000;
  const n = await node();
  await n.load(
    Array.from({ length: count }, (_, i): Store => {
      const [town, at] = [Math.floor(i / 100), i % 100]; // towns of a hundred stores each
      return {
        id: `s${i}`,
        name: `Store ${i}`,
        lat: (town % 16) * 7 - 50 + Math.floor(at / 10) * 0.01,
        lng: Math.floor(town / 16) * 21 - 165 + (at % 10) * 0.01,
      };
    }),
  );
  const stores = page.waitForResponse(/\/v1\/map/);
  await open(page, watch, n.url);
  await stores;
  await expect(page.locator(".maplibregl-canvas")).toBeVisible();
  await expect(page.locator(".figures")).toContainText("25,000");

  const frames = (many: number) =>
    page.evaluate((left) => new Promise<void>((done) => requestAnimationFrame(function next() {
      --left > 0 ? requestAnimationFrame(next) : done();
    })), many);
  const box = (await page.locator(".map").boundingBox())!;
  const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
  await frames(60);
  await page.evaluate(() => {
    const seen = { frames: [] as number[], tasks: [] as number[] };
    Object.assign(window, { seen });
    new PerformanceObserver((list) => list.getEntries().forEach((e) => seen.tasks.push(e.duration)))
      .observe({ type: "longtask" });
    let before = 0;
    requestAnimationFrame(function watch(now) {
      if (before) seen.frames.push(now - before);
      before = now;
      requestAnimationFrame(watch);
    });
  });
  const wheel = async (by: number) => {
    for (let i = 0; i < 8; i++) {
      await page.mouse.wheel(0, by);
      await frames(8);
    }
  };
  const drag = async (dx: number, dy: number) => {
    await page.mouse.move(x, y);
    await page.mouse.down();
    for (let i = 1; i <= 30; i++) {
      await page.mouse.move(x + (i / 30) * dx, y + (i / 30) * dy);
      await frames(1);
    }
    await page.mouse.up();
    await frames(30); // it goes on for a while
  };
  for (let round = 0; round < (strict ? 3 : 1); round++) {
    await drag(250, 100);
    await wheel(-250);
    await drag(-250, 50);
    await drag(200, -150);
    await wheel(250);
  }
  const seen = await page.evaluate(() => (window as unknown as { seen: { frames: number[]; tasks: number[] } }).seen);
  seen.frames.sort((a, b) => a - b);
  const quantile = (q: number) => `${Math.round(seen.frames[Math.floor(q * (seen.frames.length - 1))])} ms`;
  const longest = Math.max(0, ...seen.tasks);
  console.log(
    `${count} stores, ${seen.frames.length} frames: p50 ${quantile(0.5)}, p95 ${quantile(0.95)}, ` +
      `p99 ${quantile(0.99)}, longest ${quantile(1)}; ` +
      `${seen.tasks.length} tasks of 50 ms or more, the longest ${Math.round(longest)} ms`,
  );
  expect(seen.frames.length).toBeGreaterThan(100);
  if (strict) expect(longest, "the longest task, ms").toBeLessThanOrEqual(limit);
});
