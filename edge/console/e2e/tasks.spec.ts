// What a hungry person with a phone does. Tasks 19 and 20, on a slow network, are in slow.spec.ts.
import type { Page } from "@playwright/test";
import { enter, expect, open } from "./look";
import { link, signIn } from "./manager";
import { button, newCode, settled } from "./shops";
import { berlin, byWait, field, fill, heading, installed, listed, row, search, step, test, view } from "./town";

const me = { latitude: 52.52137, longitude: 13.41219 };
const order = (page: Page) => page.getByRole("button", { pressed: true });

test("1 find the shortest open line near a named place", async ({ page, visit, town }) => {
  await visit();
  await expect(page.locator(".longest")).toContainText("Corner Bakery");
  await view(page, "1-start");
  await field(page).fill("berl");
  await expect(page.getByRole("listbox").getByRole("option").first()).toHaveText("Berlin Germany");
  await expect(page.getByRole("option", { name: ", Berlin" }).first()).toBeVisible();
  await view(page, "2-suggestions");
  await page.getByRole("option", { name: "Berlin Germany" }).tap();
  await listed(page).toEqual(byWait);
  await expect(order(page)).toHaveText("Shortest line");
  await expect(row(page, "river")).toBeInViewport({ ratio: 1 });
  await view(page, "3-list");
  await town.report("river", 5);
  await listed(page).toEqual(["market", "river", ...byWait.slice(2)]);
  await step(page, "4-overtaken");
});

test("2 look near me, and again after moving", async ({ page, context, visit }) => {
  await context.grantPermissions(["geolocation"]);
  await context.setGeolocation(me);
  await visit();
  await button(page, "Near me").tap();
  await expect(heading(page)).toHaveText("Lines near you");
  await page.reload();
  await expect(row(page, "corner")).toContainText("100 m"); // from the rounded place it is 150 m
  await step(page, "1-near-me");
  await page.goto("about:blank");
  await context.setGeolocation({ latitude: 48.14, longitude: 11.58 });
  await page.addInitScript("{ const now = Date.now; Date.now = () => now() + 600_000; }"); // ten minutes later
  await visit();
  await listed(page).toEqual(["isar"]);
  await step(page, "2-moved");
});

test("3 with location refused, give a postcode", async ({ page, context, visit }) => {
  await context.grantPermissions([]);
  await visit();
  await button(page, "Near me").tap();
  await expect(page.getByRole("alert")).toContainText("Type where you are");
  await expect(field(page)).toBeFocused();
  await view(page, "1-refused");
  await search(page, "10437");
  await expect(heading(page)).toHaveText("Lines near 10437, Berlin");
  await expect(page.locator(".row").first()).toContainText("Park Pizza");
  await expect(page.getByRole("heading", { name: "Farther away" })).toBeVisible();
  await view(page, "2-postcode");
});

test("4 search for a street, a store and nonsense", async ({ page, visit }) => {
  await visit();
  for (const city of ["Tokio", "Moscou", "München"]) {
    await search(page, city);
    await expect(heading(page)).toHaveText(`Lines near ${city}`);
  }
  await search(page, "wallstrasse");
  await expect(heading(page)).toHaveText("Lines near Wallstraße, Berlin");
  await search(page, "qqq%&");
  await expect(page.getByRole("search")).toContainText("Nothing found");
  await step(page, "1-nothing");
  await button(page, "Cancel").tap();
  await expect(field(page)).toBeEmpty();
  await expect(row(page, "river"), "the street is known by this store alone").not.toContainText("on foot");
  await search(page, "noodle");
  await expect(heading(page)).toHaveText("Noodle Bar");
  await step(page, "2-store");
});

test("5 go back, forward and reload", async ({ page, visit }) => {
  await visit();
  await search(page, "Berlin");
  await button(page, "Nearest").tap();
  await page.getByLabel("Hide closed").uncheck();
  await row(page, "night").tap();
  await page.reload();
  await expect(page).toHaveTitle("Night Grill · Shortline");
  await step(page, "1-reloaded");
  await button(page, "Back").tap();
  await listed(page).toEqual(["corner", "night", "market", "kiosk", "noodle"]);
  await page.goBack();
  await expect(page.getByLabel("Hide closed")).toBeChecked();
  await page.goBack();
  await listed(page).toEqual(byWait);
  await page.goBack();
  await page.reload();
  await expect(heading(page)).toContainText("Which store");
  await page.goForward();
  await listed(page).toEqual(byWait);
  await step(page, "2-forward");
});

test("6 share a list and a store, and open them elsewhere", async ({ page, context, browser, visit, wifi }) => {
  await context.grantPermissions(["geolocation", "clipboard-read", "clipboard-write"]);
  await context.setGeolocation(me);
  await page.addInitScript("delete Navigator.prototype.share"); // a test cannot operate the share sheet
  const share = async () => {
    await button(page, "Share").tap();
    await expect(button(page, "Link copied")).toBeVisible();
    return page.evaluate(() => navigator.clipboard.readText());
  };
  await visit();
  await button(page, "Near me").tap();
  await button(page, "Served first").tap();
  const url = await share();
  expect([url, page.url()]).toEqual(Array(2).fill(`${wifi.url}/#people/52.52,13.41?order=fastest`));
  await step(page, "1-copied");
  const friend = await browser.newPage();
  await friend.goto(url);
  await expect(order(friend)).toHaveText("Served first");
  await expect(heading(friend)).toHaveText("Lines near the marked place");
  await expect(row(friend, "market")).toBeVisible();
  await step(friend, "2-elsewhere");
  await row(page, "market").tap();
  await friend.goto(await share());
  await expect(friend).toHaveURL(`${wifi.url}/s/market`);
  await expect(heading(friend)).toHaveText("Market Deli");
  await friend.close();
});

test("7 tap a store on the map, and miss one, without being moved", async ({ page, visit }) => {
  await visit("#people/store/park"); // its dot is in the middle of the map, and stays there
  await expect(page.locator(".legend-live")).toBeAttached();
  await button(page, "Back").tap();
  await expect(page.locator(".pin")).toHaveCount(0);
  await page.locator(".map").tap();
  await expect(page).toHaveURL(/#people\/store\/park$/);

  await visit(berlin);
  await page.locator('.pin[aria-label*="River"]').tap();
  await expect(page.locator(".store-way")).toContainText("950 m");
  await step(page, "1-store");
  await page.goBack();
  await expect(page.locator(".pin.marked")).toHaveCount(0);
  await page.locator(".map").tap({ position: { x: 70, y: 60 } });
  await expect(button(page, "Search here")).toBeVisible();
  await expect(heading(page)).toHaveText("Lines near Berlin");
  await view(page, "2-missed");
  await button(page, "Search here").tap();
  await expect(heading(page)).toHaveText("Lines near the marked place");
  await page.goBack();
  await listed(page).toEqual(byWait);
});

test("8 look where all is closed, or nothing is", async ({ page, visit }) => {
  await visit();
  await search(page, "Husum, DE");
  await expect(page.getByRole("note")).toHaveText("Everything near here is closed");
  await listed(page).toEqual(["harbour"]);
  await expect(row(page, "harbour")).toContainText("opens at 22:00");
  await view(page, "1-closed");
  await search(page, "London, Canada");
  await expect(page).toHaveURL(/42\.98/);
  await expect(page.getByRole("note")).toHaveText("There is no store near here");
  await expect(page.locator(".rows")).not.toContainText(/on foot|by car/);
  await step(page, "2-far");
});

test("9 find a store without hours, also at an older node", async ({ page, visit, watch }) => {
  await visit(berlin);
  await expect(row(page, "kiosk")).toContainText(/Kiosk <b>24<\/b>.*Hours not known/);
  watch.forgive(/status of 400/);
  await page.route(/closed=false/, (route) => route.fulfill({ status: 400, json: { detail: "unknown parameter" } }));
  await button(page, "Show more").tap();
  await listed(page).toEqual([...byWait, "park"]);
  await step(page, "1-more");
});

test("10 be served first, on foot and by car", async ({ page, visit }) => {
  await visit(berlin);
  await button(page, "Served first").tap();
  await expect(page.locator(".row").first()).toContainText(/Market.*350 m · ~5 min on foot.*served in about 10 min/);
  await step(page, "1-on-foot");
  await page.getByLabel("How you travel").selectOption("By car");
  await listed(page).toEqual(["river", "market", "park", "kiosk", "noodle"]);
  await expect(row(page, "park")).toContainText("2.9 km · ~15 min by car");
  await step(page, "2-by-car");
});

test("11 see until when a store is open, and get there", async ({ page, visit }) => {
  await visit(berlin);
  await row(page, "river").tap();
  await expect(page.locator(".store-way")).toHaveText("Open until 21:30950 m · ~15 min on foot · ~10 min by car");
  await button(page, "Directions").tap();
  await expect(link(page, "Google Maps")).toHaveAttribute("href", /1&destination=52.512,13.414&travelmode=walking$/);
  await expect(link(page, "Call")).toHaveAttribute("href", "tel:+49305550");
  await expect(page.locator(".week")).toBeVisible();
  await view(page, "1-store");
  await expect(page.locator(".facts dt")).toHaveText(["Hours", "Phone"]);
  await page.locator(".facts").scrollIntoViewIfNeeded();
  await step(page, "2-facts");
});

test("12 use the keyboard alone", async ({ page, visit }) => {
  await visit();
  await enter(page, field(page));
  await page.keyboard.type("Berlin");
  await expect(page.getByRole("search").getByRole("status")).toContainText("Suggestions");
  await page.keyboard.press("ArrowDown");
  await step(page, "1-suggestion");
  await page.keyboard.press("Enter");
  await enter(page, row(page, "market").getByRole("button"));
  await expect(heading(page)).toBeFocused();
  await page.keyboard.press("Shift+Tab");
  await page.keyboard.press("Enter");
  await expect(row(page, "market").getByRole("button")).toBeFocused();
  await step(page, "2-back-at-the-row");
});

test("13 listen with a screen reader", async ({ page, visit, town }) => {
  await visit();
  await search(page, "Berlin");
  await expect(heading(page)).toBeFocused();
  await expect(page.getByRole("main")).toMatchAriaSnapshot(`
    - heading "Lines near Berlin" [level=1]
    - search:
      - combobox "City, postcode, street or store"
    - group "Order":
      - button "Shortest line" [pressed]
    - status: "/First in the list: River Café, about 1 min/"
    - list:
      - listitem:
        - button /River Café Wallstraße 60, Berlin about 1 min/
        - paragraph: /on foot Open until/
        - img /A usual .* Longest wait/
  `);
  await town.report("river", 2);
  await expect(row(page, "river")).toContainText("2 in line");
  await expect(page.locator(".list").getByRole("status"), "a change does not interrupt").toContainText("1 in line");
  await step(page, "1-list");
});

test("14 read it in German, in Japanese, and with miles", async ({ browser, wifi }) => {
  const german = await browser.newPage({ locale: "de-AT", colorScheme: "dark" });
  await german.goto(`${wifi.url}/${berlin}&by=drive`);
  await expect(row(german, "park")).toContainText(/2,9 km · ca. 15 Min. mit dem Auto.*Geöffnet bis 21:30/);
  await view(german, "1-german");
  await search(german, "Mailand");
  await expect(german).toHaveURL(/45\.46/);
  await german.getByLabel("Sprache").selectOption("ja");
  await german.reload();
  await search(german, "ベルリン");
  await expect(row(german, "river")).toContainText("21:30まで営業");
  await expect(german.locator("html")).toHaveAttribute("lang", "ja");
  await step(german, "2-japanese");
  await german.close();

  const american = await browser.newPage({ locale: "en-US" });
  await american.goto(`${wifi.url}/${berlin}`);
  await expect(row(american, "river")).toContainText(/0.6 mi .*Open until 9:30\sPM.*6\sAM/);
  await step(american, "3-american");
  await american.getByLabel("Distances").selectOption("km");
  await expect(row(american, "river")).toContainText("950 m");
  await american.close();
});

test("15 use a tablet, a small phone and 200 % zoom", async ({ page, visit }) => {
  await visit(`${berlin}&order=fastest`);
  const letters = new Set<number>();
  const screens = [["de", 768, 1024], ["fr", 320, 568], ["es", 650, 425], ["en", 720, 900]] as const;
  for (const [language, width, height] of screens) {
    await page.setViewportSize({ width, height });
    await page.locator(".top select").selectOption(language);
    letters.add(Math.round((await page.locator(".plot span").first().boundingBox())!.height));
    await step(page, `${width}-list`);
    await row(page, "river").tap();
    await step(page, `${width}-store`);
    await page.goBack();
  }
  expect(letters.size, "sizes of a chart's letters").toBe(1);
});

test("16 go offline, and come back", async ({ page, context, visit, wifi, town }) => {
  await visit(berlin);
  await listed(page).toEqual(byWait);
  await installed(page);
  await page.goto("about:blank");
  await (await context.newCDPSession(page)).send("Network.clearBrowserCache");
  // Long timers never fire. So the charts must return because the network does, not with their next turn.
  await page.addInitScript("{ const set = setTimeout; setTimeout = (f, ms) => (ms >= 20_000 ? 0 : set(f, ms)); }");
  wifi.cut();
  await context.setOffline(true);
  await visit();
  await expect(page.getByRole("alert")).toContainText(/Last updated: .*\d:\d\d/);
  await expect(row(page, "river").locator(".row-wait")).toHaveText("was: 1 min");
  await view(page, "1-offline");
  await row(page, "river").tap();
  await expect(button(page, "Directions")).toBeVisible();
  await expect(page.locator(".store .spinner")).toHaveCount(0);
  await expect(page.locator("body")).not.toContainText("fetch");
  await step(page, "2-store");

  await town.report("river", 3);
  wifi.mend();
  await context.setOffline(false);
  await expect(page.locator(".week")).toBeVisible();
  await expect(page.locator(".store-wait")).toContainText("3 in line");
  await expect(page.getByRole("alert")).toHaveCount(0);
  await step(page, "3-back");
});

test("17 install it beside a till, and get the next release", async ({ page, context, visit, wifi, town }) => {
  wifi.edit = (text) => text.replace(/"\.\/(assets\/index-[^"]+\.js)"/, '"$1"'); // the old release names another script
  const old = page.locator('script[src^="assets/"]');
  await visit(berlin);
  await installed(page);
  await expect(old).toHaveCount(1);
  const { errors, manifest } = await (await context.newCDPSession(page)).send("Page.getAppManifest");
  expect(errors).toEqual([]);
  expect(manifest).toMatchObject({ startUrl: `${wifi.url}/`, display: "kStandalone" });
  await page.reload();
  await listed(page).toEqual(byWait);

  const till = await context.newPage();
  await till.goto(wifi.url + (await newCode(town, "river")).path);
  await settled(till, 1);
  const worker = () => till.evaluate(async () => (await navigator.serviceWorker.getRegistration())?.active?.scriptURL);
  await expect.poll(worker).toContain("till-worker");

  wifi.edit = (text) => text;
  await expect(page.locator(".legend")).toBeVisible();
  await page.evaluate(() => dispatchEvent(new Event("visibilitychange")));
  await expect(page.locator('script[src^="./assets/"]')).toHaveCount(1);

  // Half of a third release arrives: its page, but not its script. The second one must stay.
  wifi.edit = (text) => text.replaceAll("assets/index-", "assets/missing-");
  expect(await page.evaluate(async () => (await fetch(".")).text())).toContain("missing-");
  wifi.cut();
  await Promise.all([page.reload(), till.reload()]);
  await listed(page).toEqual(byWait);
  await expect(old).toHaveCount(0);
  await expect(heading(till)).toHaveText("River Café");
  await step(page, "1-new-release-offline");
});

test("18 follow old and broken links, and find the views for staff", async ({ page, visit, town, watch }) => {
  watch.forgive(/status of 4/);
  await visit("#people/52.52000,13.41000/market");
  await expect(heading(page)).toHaveText("Market Deli");
  await button(page, "Back").tap();
  await listed(page).toEqual(byWait);
  await expect(page.locator("body")).not.toContainText(/region/i);
  await visit("#people/99,1.2.3/gone%E0?order=x");
  await expect(heading(page)).toHaveText("This shop is not listed here.");
  await view(page, "1-gone");
  await link(page, "For operators").tap();
  await expect(page.locator(".region")).toHaveCount(1);
  await view(page, "2-operators");
  await link(page, "People").tap();
  await link(page, "For store managers").tap();
  await signIn(page, town.key);
  await expect(link(page, "River Café")).toBeVisible();
  await view(page, "3-managers");
});

test("neither a key nor what it reads stays on the device", async ({ page, watch, node, visit }) => {
  const kept = () =>
    page.evaluate(async () => {
      const texts = [JSON.stringify(localStorage)];
      for (const name of await caches.keys()) {
        const cache = await caches.open(name);
        for (const request of await cache.keys()) {
          texts.push(JSON.stringify([request.url, ...request.headers]), await (await cache.match(request))!.text());
        }
      }
      return texts.join();
    });
  await visit(berlin);
  await expect.poll(async () => (await kept()).includes("River Café"), "a public list is found").toBe(true);

  const locked = await node("--require-key-for-reads");
  await fill(locked);
  watch.forgive(/status of 401/);
  await open(page, watch, `${locked.url}/${berlin}`);
  await signIn(page, locked.key);
  await installed(page);
  await page.reload(); // now through the worker
  await row(page, "river").tap();
  await expect(page.locator(".week")).toBeVisible();
  const inHTTPCache = async () => (await fetch("v1/stores/river/stats", { cache: "force-cache" })).ok;
  expect(await page.evaluate(inHTTPCache), "an answer is there without the key").toBe(false);
  const all = await kept();
  expect([locked.key, "River Café", "shortline.js"].map((text) => all.includes(text))).toEqual([false, false, true]);
});
