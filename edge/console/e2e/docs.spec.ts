// The page /docs, and the calls that it sends.
import { execFileSync } from "node:child_process";
import type { Page } from "@playwright/test";
import { barriers, expect, open, test } from "./look";
import { behindNginx } from "./nginx";

/** Opens the card of an operation. */
async function call(page: Page, id: string) {
  const card = page.locator(`#${id}`);
  await card.locator("summary").first().click();
  return { card, button: card.getByRole("button"), status: card.getByRole("status"), answer: card.locator(".answer") };
}

test("on a phone under a proxy's path, /docs has its title first and tries a call", async ({ page, watch, node }) => {
  const n = await node();
  await n.load([{ id: "a", name: "<b>Corner</b>", lat: 1, lng: 2 }]);
  watch.forgive(/favicon/, /status of 422/);
  await page.setViewportSize({ width: 390, height: 844 });
  await behindNginx(n.url, async (base) => {
    await open(page, watch, `${base}/docs`);
    expect(await page.locator("body").innerText()).toMatch(/^Shortline API/);
    await expect(page.locator("h1")).toBeInViewport();
    await expect(page.locator("header pre")).toContainText(`curl '${base}/v1/nearby?`);
    await page.screenshot({ path: test.info().outputPath("top.png") });

    await page.getByRole("link", { name: "Try this call" }).click();
    const card = page.locator("#nearby");
    await expect(card.getByLabel("lat *")).toHaveValue("1");
    await card.getByRole("button", { name: "Send" }).click();
    await expect(card.locator(".answer")).toContainText('"name": "<b>Corner</b>"');
    await expect(card.locator(".command")).toHaveText(`curl '${base}/v1/nearby?lat=1&lng=2&radius=2km'`);
    await card.screenshot({ path: test.info().outputPath("nearby.png") });
    expect(await barriers(page)).toEqual([]);

    await card.getByLabel("lat *").fill("200");
    await card.getByRole("button", { name: "Send" }).click();
    await expect(card.getByRole("status")).toContainText("422");
    await expect(card.locator(".answer")).toContainText('"field": "lat"');

    await card.getByRole("link", { name: "NearbyAnswer" }).click();
    await expect(page.locator("#schema-NearbyAnswer").getByText("next_cursor")).toBeVisible();
    await page.locator("details").evaluateAll((all) => all.forEach((d) => d.setAttribute("open", "")));
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(390);
  });
});

test("with a key, /docs writes and follows", async ({ page, watch, node }) => {
  const n = await node("--require-key-for-reads");
  watch.forgive(/favicon/, /status of 401/);
  await page.emulateMedia({ colorScheme: "dark" });
  await open(page, watch, `${n.url}/docs`);
  const put = await call(page, "putStore");
  await put.button.click();
  await expect(put.answer).toContainText("/problems/unauthorized");
  const name = "Joe's $HOME `pwd`";
  await put.card.getByLabel("API key").fill(n.key);
  await put.card.locator("textarea").fill(JSON.stringify({ name, lat: 1, lng: 2 }));
  await put.button.click();
  await expect(put.status).toContainText("201");
  await page.screenshot({ path: test.info().outputPath("put.png") });

  const command = await put.card.locator(".command").innerText();
  expect(command).not.toContain(n.key);
  const pasted = execFileSync("sh", ["-c", `${command} -sS`], { env: { ...process.env, KEY: n.key } });
  expect(JSON.parse(pasted.toString()).name).toBe(name);

  const streams = [await call(page, "live"), await call(page, "liveEvents")];
  for (const { button, answer } of streams) {
    await button.click();
    await expect(answer).toContainText('"event":"subscribed"');
  }
  await (await call(page, "postQueue")).button.click();
  for (const { button, answer, status } of streams) {
    await expect(answer).toContainText('"length":7');
    await button.click();
    await expect(status).toHaveText("Stopped");
  }
  const file = await call(page, "importStores");
  await file.button.click();
  await expect(file.answer).toContainText('"created": 1');
});
