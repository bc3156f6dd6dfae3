// Looking for stores, on either kind of map.
import { clickMap, expect, look, open, test } from "./look";
import type { Store } from "./service";

test("finds the nearest stores by a click, and sees one change", async ({ page, watch, node }, info) => {
  const webgl = info.project.name === "webgl";
  const n = await node();
  const stores: Store[] = Array.from(
    { length: 8 }, (_, i) => ({ id: `s${i}`, name: `Store ${i}`, lat: -i, lng: 2 * i, service_s: 60 }),
  );
  await n.load(stores);
  for (const s of stores) await n.report(s.id, 3);
  await open(page, watch, n.url);
  await expect(page.locator(".figures")).toContainText("24"); // eight times three are waiting
  await expect(page.locator(".maplibregl-canvas")).toHaveCount(webgl ? 1 : 0);
  await expect(page.locator(".plain-map")).toHaveCount(webgl ? 0 : 1);
  await clickMap(page);
  await expect(page.locator(".row")).toHaveCount(5);
  await expect(page.locator(".map .pin")).toHaveCount(5);

  const first = page.locator(".row").first();
  await expect(first.locator(".row-wait")).toContainText("3 in line");
  await n.report((await first.getAttribute("data-store"))!, 47);
  await expect(first.locator(".row-wait")).toContainText("47 in line");
  await expect(page.locator(".map .pin b").first()).toHaveText("47 min");

  if (webgl) await look(page, "nearest-webgl"); // the other tests look at the plain map

  await first.locator(".row-head").click();
  await expect(page.locator(".store h1")).toContainText("Store ");
  await expect(page.locator(".store-wait")).toContainText("47 in line");
  await expect(page.locator(".store section")).toHaveCount(2);
  await expect(page.locator(".store .spinner")).toHaveCount(0);
  expect(watch.asked.filter((a) => a.startsWith("ws://") && a.endsWith("/v1/live"))).not.toEqual([]);
});
