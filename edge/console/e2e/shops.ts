// What the tests of the till and of the shop's page share.
import type { Page } from "@playwright/test";
import { barriers, expect, test as base } from "./look";
import type { Api } from "./service";
import { Wifi } from "./wifi";

export const name = "=1+1 <script>alert(1)</script>";
/** The shop's day does not end during a test: its clock is UTC, or 12 hours ahead. "UTC" would mean Berlin. */
const timezone = Math.abs(new Date().getUTCHours() - 12) < 6 ? "Atlantic/Reykjavik" : "Pacific/Tarawa";
export const bakery = { id: "a", name, lat: 52.52, lng: 13.4, hours: "24/7", timezone, service_s: 60 };

/** A test with a node that has the shop "a", and a network in front of it. */
export const test = base.extend<{ api: Api; wifi: Wifi }>({
  api: async ({ node, watch }, use) => {
    const api = await node();
    await api.load([bakery]);
    watch.allow(new URL(api.url).host);
    await use(api);
  },
  wifi: async ({ api, watch }, use) => {
    const wifi = new Wifi(new URL(api.url));
    await wifi.listen();
    watch.allow(new URL(wifi.url).host);
    watch.forgive(/net::ERR_/, /WebSocket connection/);
    await use(wifi);
    wifi.end();
  },
});

/** Makes a till's key. path is the link without the base URL. */
export async function newCode(api: Api, store = "a") {
  const wanted = { name: "till", scopes: ["queue:write"], stores: [store] };
  const { id, key } = await api.ask("POST", "/admin/v1/keys", JSON.stringify(wanted));
  return { key, path: `/till#store=${store}&key=${key}`, revoke: () => api.ask("DELETE", `/admin/v1/keys/${id}`) };
}

export const button = (page: Page, label: string) => page.getByRole("button", { name: label, exact: true });

/** Taps a button many times, faster than any thumb. */
export const drum = (page: Page, label: string, times: number) =>
  button(page, label).evaluate((b: HTMLElement, n) => Array.from({ length: n }, () => b.click()), times);

/** Waits until the till has sent everything and shows this number. */
export async function settled(page: Page, length: number | "?"): Promise<void> {
  await expect(page.locator("main:has(.sent) .number")).toHaveText(String(length));
}

/** Taps + at the till. It returns the milliseconds until the customer's page says that `length` people wait. */
export async function tapSeen(till: Page, customer: Page, length: number): Promise<number> {
  const watching = await customer.evaluateHandle((text) => {
    const now = document.getElementById("now")!;
    const seen = new Promise<number>((done) => {
      const check = () => now.querySelector(".source")?.textContent?.startsWith(text) && done(Date.now());
      new MutationObserver(check).observe(now, { childList: true });
    });
    return { seen };
  }, `${length} in line`);
  const tapped = await button(till, "One more").evaluate((b: HTMLElement) => (b.click(), Date.now()));
  await expect(customer.locator(".source")).toContainText(`${length} in line`);
  return (await watching.evaluate((w) => w.seen)) - tapped;
}

const screens = { phone: [375, 667], tablet: [820, 1180], desktop: [1300, 850] };

/** Takes a picture of each screen, light and dark. Axe finds nothing, and nothing is wider than its room. */
export async function lookAt(page: Page, state: string, only?: keyof typeof screens): Promise<void> {
  for (const [screen, [width, height]] of Object.entries(screens)) {
    if (only && screen !== only) continue;
    await page.setViewportSize({ width, height });
    for (const colorScheme of ["light", "dark"] as const) {
      const what = `${state}-${screen}-${colorScheme}`;
      await page.emulateMedia({ colorScheme });
      expect.soft(await barriers(page), what).toEqual([]);
      expect.soft(await overflowing(page), what).toEqual([]);
      await page.screenshot({ path: test.info().outputPath(`${what}.png`) });
    }
  }
}

export const overflowing = (page: Page, which = "html, button, p") =>
  page.$$eval(which, (all) => all.filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.textContent));
