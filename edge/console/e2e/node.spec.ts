// The console of one node: people look for stores.
import type { Page } from "@playwright/test";
import { barriers, expect, look, open, test } from "./look";

test("axe finds what is wrong with a page, and nothing wrong with another one", async ({ page }) => {
  const show = (body: string) =>
    page.setContent(`<!doctype html><html lang="en"><title>x</title><main><h1>x</h1>${body}</main>`);
  await show(`<button aria-label="Close">×</button><p style="color: #333">Readable</p>`);
  expect(await barriers(page)).toEqual([]);
  await show(`<img src="data:,"><button></button><p style="color: #ccc">Pale</p>`);
  const found = (await barriers(page)).join("\n");
  for (const rule of ["image-alt", "button-name", "color-contrast"]) expect(found).toContain(rule);
});

test("a node without stores", async ({ page, watch, node }) => {
  await open(page, watch, (await node()).url);
  await expect(page.locator(".notice.empty")).toContainText("There are no stores yet");
  await look(page, "empty");
});

test("a node that asks for a key", async ({ page, watch, node }) => {
  const n = await node("--require-key-for-reads");
  watch.forgive(/status of 401/, /\/v1\/live/); // the browser logs every refusal
  await open(page, watch, n.url);
  await expect(page.locator(".keyform")).toBeVisible();
  await look(page, "locked");
  await page.locator("#api-key").fill(n.key);
  await page.getByRole("button", { name: "Use it" }).click();
  await expect(page.locator(".notice.empty")).toBeVisible();
});

/** Goes to an address of the page without loading it again. */
const go = (page: Page, address: string) => page.evaluate((a) => void (location.hash = a), address);

test("what people see", async ({ page, watch, node }) => {
  const n = await node("--demo", "--simulate", "--simulate-rate=5000");
  await expect.poll(() => n.allReported(), { message: "all stores have reported" }).toBe(true);
  const place = "people/51.50740,-0.12780?order=distance&closed=1";

  await page.route("**/v1/analytics/overview", () => undefined); // never answered
  await open(page, watch, n.url);
  await expect(page.locator(".panel .spinner")).toBeVisible();
  await expect(page.locator(".plain-map")).toBeVisible();
  await look(page, "loading");
  await page.unroute("**/v1/analytics/overview");

  await page.reload();
  await expect(page.locator(".longest li")).toHaveCount(6);
  await look(page, "welcome");

  await go(page, place);
  await expect(page.locator(".row")).toHaveCount(5);
  await look(page, "nearest");

  await page.locator(".row .row-head").first().click();
  await expect(page.locator(".store .week")).toBeVisible();
  await expect(page.locator(".store .spinner")).toHaveCount(0);
  await look(page, "store");

  watch.forgive(/Failed to load resource/, /WebSocket connection/);
  await page.locator(".back").click();
  await expect(page.locator(".row")).toHaveCount(5);

  await page.route(
    "**/v1/nearby?**",
    (route) =>
      route.fulfill({
        status: 500,
        contentType: "application/problem+json",
        json: { title: "Internal Server Error", status: 500, detail: "The answer could not be made." },
      }),
  );
  await go(page, "people/40.71280,-74.00600?order=distance&closed=1");
  await expect(page.locator(".trouble")).toContainText("The waits cannot be loaded");
  await look(page, "error");
  await page.unroute("**/v1/nearby?**");
  await expect(page.locator(".row")).toHaveCount(5); // it tries again by itself
  const width = async () => {
    const lefts = await page.locator(".map .pin")
      .evaluateAll((pins) => pins.map((p) => p.getBoundingClientRect().left));
    return Math.max(...lefts) - Math.min(...lefts);
  };
  await expect.poll(width, { message: "the map has come near, though another place was shown before" })
    .toBeGreaterThan(100);

  await n.end();
  await expect(page.locator(".connection")).toHaveText("Offline");
  await expect(page.locator(".notice", { hasText: "Last updated" })).toBeVisible();
  await look(page, "lost");
});

test("what an operator of one node sees", async ({ page, watch, node }) => {
  const n = await node();
  await open(page, watch, `${n.url}/#regions`);
  await expect(page.locator(".region")).toHaveCount(1);
  await look(page, "operator-asked-for-a-key");

  watch.forgive(/status of 401/);
  await signIn(page, "sl_aaaaaaaaaaaaaaaa_nonsense");
  await expect(page.locator(".notice.error")).toContainText("This key does not do");
  await look(page, "operator-with-a-wrong-key");

  await signIn(page, n.key);
  await expect(page.locator(".figures")).toBeVisible();
  await look(page, "operator-of-one-node");
});

async function signIn(page: Page, key: string): Promise<void> {
  await page.locator(".signin input").fill(key);
  await page.locator(".signin button").click();
}
