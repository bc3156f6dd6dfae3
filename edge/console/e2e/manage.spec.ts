// The managers' page over one node.
import { readFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import { enter, expect, look, open, test, type Watch } from "./look";
import { button, drop, link, signIn } from "./manager";
import { paper, pressPrint, print } from "./paper";
import { Api } from "./service";

const script = "<script>alert(1)</script>";
const list = `id,name,brand,street,city,tags,hours,lat,lng,service_s
a,Abbey Road,Crumb,3 Abbey Road,London,wifi,24/7,51.53,-0.18,60
b,Bootham,Crumb,12 Bootham,York,wifi;parking,24/7,53.96,-1.09,60
c,Café Süd,Bean,"1 ""Old"" Lane, rear",New York,,24/7,53.08,-0.14,60
f,=1+1,Bean,@SUM(A1),Leeds,,24/7,53.80,-1.55,60
s,${script},Bean,<img src=x onerror=alert(1)>,Leeds,,24/7,53.81,-1.56,60
`;
const hoursAgo = (hours: number) => new Date(Date.now() - hours * 3_600_000).toISOString();
const names = (page: Page) => page.locator(".manage-table tbody a");
const counts = (page: Page) => page.locator(".manage-counts b");

async function newKey(n: Api, scope: string): Promise<string> {
  return (await n.ask("POST", "/admin/v1/keys", JSON.stringify({ name: "test", scopes: [scope] }))).key;
}

/** Opens the page with a key that has the scope stores:write alone. */
async function manage(page: Page, watch: Watch, n: Api, address = "shops"): Promise<void> {
  await open(page, watch, `${n.url}/#${address}`);
  await signIn(page, await newKey(n, "stores:write"));
}

async function withShops(n: Api): Promise<Api> {
  await n.ask("POST", "/v1/stores:import", list, "text/csv");
  return n;
}

/** Also checks a tablet. The panel must not scroll sideways, and no name may be parsed as HTML. */
async function lookEverywhere(page: Page, state: string): Promise<void> {
  for (const width of [340, 820]) {
    await page.setViewportSize({ width, height: 1180 });
    await expect.poll(() => page.locator(".panel").evaluate((e) => e.scrollWidth - e.clientWidth)).toBe(0);
  }
  await page.screenshot({ path: test.info().outputPath(`${state}-tablet.png`) });
  await expect(page.locator(".manage :is(script, img)")).toHaveCount(0);
  await look(page, state);
}

async function download(page: Page): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent("download"), button(page, "Download CSV").click()]);
  return readFileSync(await file.path(), "utf8");
}

test("the table sorts, filters and downloads", async ({ page, watch, node }) => {
  const n = await withShops(await node());
  await n.report("a", 2);
  await n.report("b", 55);
  await n.say("c", { length: 30, observed_at: hoursAgo(3) });
  await n.say("f", { closed_until: hoursAgo(-2) });
  await page.clock.setSystemTime(hoursAgo(-2)); // silence goes by the node's clock
  await manage(page, watch, n);
  await expect(names(page)).toHaveText([script, "=1+1", "Abbey Road", "Bootham", "Café Süd"]);
  await expect(page.getByRole("row", { name: "Café" })).toContainText(/not known.*3 h ago.*open/);
  await expect(page.getByRole("row", { name: "=1+1" })).toContainText("closed");

  await enter(page, button(page, "Wait now"));
  await expect(names(page)).toHaveText(["Bootham", "Abbey Road", script, "=1+1", "Café Süd"]);
  await page.keyboard.press("Enter");
  await expect(names(page)).toHaveText(["Abbey Road", "Bootham", script, "=1+1", "Café Süd"]);
  await lookEverywhere(page, "table");

  const filters: [() => Promise<unknown>, string[]][] = [
    [() => page.getByLabel("Brand").selectOption("Crumb"), ["Abbey Road", "Bootham"]],
    [() => page.getByLabel("Tag").selectOption("parking"), ["Bootham"]],
    [() => page.getByLabel("City").fill("york"), ["Bootham"]],
    [() => page.getByLabel("Find").fill("SÜD"), ["Café Süd"]],
    [() => page.getByLabel("Silent for an hour").press("Space"), [script, "Café Süd"]],
    [() => page.getByLabel("Over 10 minutes").press("Space"), ["Bootham"]],
  ];
  for (const [set, want] of filters) {
    await set();
    await expect(names(page)).toHaveText(want);
    await button(page, "Show all").click();
  }

  await page.getByLabel("Brand").selectOption("Bean");
  const csv = await download(page);
  expect(csv).toContain(`"f","'=1+1","Bean","'@SUM(A1)"`);
  expect(csv).toContain(`"s","${script}"`);
  expect(csv).not.toContain("Bootham");
  await button(page, "Show all").click();
  await drop(page, "shops.csv", await download(page));
  await expect(counts(page), "the download comes back unchanged").toHaveText(["0", "0", "5", "0"]);

  await link(page, "All shops").click();
  await n.load([{ id: "z", name: "Zoo", lat: 52, lng: 0 }]);
  await n.report("z", 40);
  await expect(page.getByRole("row", { name: "Zoo" }), "it refreshes by itself").toContainText(/\d min/);
});

test("a key without the scope is refused", async ({ page, watch, node }) => {
  const n = await node();
  watch.forgive(/status of 40[13]/);
  await open(page, watch, `${n.url}/#shops`);
  await signIn(page, await newKey(n, "queue:write"));
  await expect(page.getByRole("alert")).toContainText("does not have the scope stores:write");
  await signIn(page, n.key);
  await expect(page.getByText("Drop the file on this page")).toBeVisible();
  await lookEverywhere(page, "empty");
  await button(page, "Sign out").click();
  await page.reload();
  await expect(page.getByLabel("API key")).toBeVisible();
});

test("a list is shown with its doubts before it is written", async ({ page, watch, node }) => {
  const n = await withShops(await node());
  const stored = async () => (await n.ask("GET", "/v1/stores")).stores;
  const before = await stored();
  watch.forgive(/status of 400/);
  await manage(page, watch, n, "shops/import");
  const pdf = { name: "list.pdf", mimeType: "application/pdf", buffer: Buffer.from("%PDF-1.7\n") };
  await page.getByLabel("Choose a file").setInputFiles(pdf);
  await expect(page.getByRole("alert")).toContainText("PDF");

  const swapped = Array.from({ length: 30 }, (_, i) => `${i},Shop,DE,${9 + i / 10},${51 + i / 50}`);
  await drop(page, "swapped.csv", ["id,name,country,lat,lng", ...swapped].join("\n"));
  await button(page, "Swap them").click();
  await expect(page.locator("tbody tr").first()).toContainText("51.0000, 9.0000");

  const rows = ["a;Abbey;51,53;-0,18;", `n;${script};52;-1;`, "o;=1+1;52;-2;", "x;Lost;north;1;"];
  await drop(page, "more.csv", ["id;Known as;lat;lng;<img src=x>", ...rows].join("\n"));
  await expect(page.getByRole("note")).toContainText("no column for name");
  await page.getByRole("combobox", { name: "Name" }).selectOption("Known as");
  await expect(counts(page)).toHaveText(["2", "1", "0", "1"]);
  for (const doubt of [/1 shop would lose .*opening hours/, "Line 5: Latitude", "not read: <img src=x>", "no hours"]) {
    await expect(page.getByLabel("Doubts")).toContainText(doubt);
  }
  await expect(page.locator("tbody tr")).toContainText(["51.5300, -0.1800", script, "=1+1"]);
  await page.getByText("Choose the columns").click();
  await lookEverywhere(page, "preview");
  expect(await stored()).toEqual(before);

  await enter(page, button(page, "Import 3 shops"));
  await enter(page, link(page, "See your shops"));
  await expect(names(page)).toHaveCount(7);
  expect(await stored()).toContainEqual(expect.objectContaining({ id: "a", name: "Abbey" }));
});

test("a shop's days, details and keys, by keyboard", async ({ page, watch, node }) => {
  const n = await withShops(await node());
  for (let h = 60; h >= 0; h--) await n.say("s", { length: h === 30 ? 19 : h % 12, observed_at: hoursAgo(h) });
  watch.forgive(/status of 422/);
  page.on("dialog", (d) => d.accept());
  await manage(page, watch, n);
  await enter(page, link(page, script));
  await expect(page.getByRole("heading", { name: script })).toBeFocused();
  await expect(page.getByRole("img", { name: /busiest hour.*at most 19 min/ })).toBeVisible();

  const till = link(page, "Open the till here");
  const shownKey = async () => new Api(n.url, (await till.getAttribute("href"))!.split("key=")[1]);
  const keys = page.locator(".manage-keys li");
  await enter(page, button(page, "Make a key"));
  await enter(page, button(page, "Just try it on this computer"));
  const old = await shownKey();
  await expect(old.report("a", 1)).rejects.toThrow(": 403 ");
  await enter(page, button(page, "Renew"));
  await enter(page, button(page, "Just try it on this computer"));
  const renewed = await shownKey();
  await old.report("s", 1);
  await expect(keys).toHaveCount(2);
  await page.getByRole("heading", { name: script }).focus();
  await lookEverywhere(page, "shop");
  await enter(page, button(keys.filter({ hasText: "· ends" }), "Revoke"));
  await expect(keys).toHaveCount(1);
  await expect(old.report("s", 1)).rejects.toThrow(": 401 ");
  await renewed.report("s", 1);

  await page.getByLabel("Opening hours").fill("now and then");
  await page.keyboard.press("Enter");
  await expect(page.getByRole("alert")).toContainText("Opening hours:");
  await page.getByLabel("Opening hours").fill("Mon-Fri 9am-5pm");
  await n.ask("PUT", "/v1/stores/s", JSON.stringify({ ...(await n.ask("GET", "/v1/stores/s")), phone: "0113" }));
  await page.keyboard.press("Enter");
  await expect(page.getByLabel("Opening hours")).toHaveValue("Mo-Fr 09:00-17:00");
  expect(await n.ask("GET", "/v1/stores/s")).toMatchObject({ name: script, phone: "0113", timezone_derived: true });

  await enter(page, button(page, "Remove this shop"));
  await expect(names(page)).toHaveCount(4);
});

test("posters and cards scan from paper, and no poster has a key", async ({ page, watch, node }) => {
  const n = await withShops(await node());
  await n.load([{ id: "w".repeat(64), name: "W".repeat(200), lat: 52, lng: 0 }]);
  const ids = ["s", "f", "a", "b", "c", "w".repeat(64)];
  const base = "https://shops.example/queues"; // only printed, never opened
  await manage(page, watch, n);
  await enter(page, link(page, "Posters for 6 shops"));
  await expect(page.getByText("The service knows no other address")).toBeVisible();
  await expect(button(page, "Print")).toHaveCount(0);
  const address = page.getByLabel("Address for phones");
  for (const [typed, fault] of [["javascript://x", "not a web address"], ["localhost:80", "Only this computer"]]) {
    await address.fill(typed);
    await address.press("Enter");
    await expect(page.getByRole("alert")).toContainText(fault);
  }
  await lookEverywhere(page, "address");
  await address.fill("shops.example/queues/#shops");
  await address.press("Enter");
  await enter(page, button(page, "Make 6 till cards"));
  await expect(link(page, "Open the till here")).toBeVisible();
  await lookEverywhere(page, "posters");

  // The browser's own Print leaves the card out. The mutant shows it again, which has to be noticed.
  const secret = /sl_|Staff only/;
  expect(JSON.stringify(await paper(page, "screen"))).not.toMatch(secret);
  await page.locator(".sheet.card").evaluate((card) => (card.style.display = "flex"));
  expect(JSON.stringify(await paper(page, "mutant"))).toMatch(secret);

  const cards = await print(button(page, "Print 6 till cards"), "cards");
  expect(cards.map((sheet) => sheet.codes.length)).toEqual([4, 2]);
  for (const text of [script, "=1+1", "Staff only"]) expect(cards[0].text).toContain(text);
  for (const [i, code] of cards.flatMap((sheet) => sheet.codes).entries()) {
    const [start, key] = code.split("&key=");
    expect(start).toBe(`${base}/till#store=${ids[i]}`);
    await new Api(n.url, key).report(ids[i], 1);
  }

  // After the cards, while their keys are still on the screen.
  const doors = await print(button(page, "Print 6 door posters"), "doors");
  expect(doors.map((sheet) => sheet.codes)).toEqual(ids.map((id) => [`${base}/s/${id}`]));
  expect(JSON.stringify(doors)).not.toMatch(secret);
  expect(doors[0]).toMatchObject({ millimetres: [210, 297], text: expect.stringContaining(script) });
  expect(doors[1].text).toContain("=1+1");

  await link(page, "All shops").click();
  await page.getByLabel("Poster for Bootham").check();
  await link(page, "Posters for 1 shop").click();
  await page.getByLabel("Language").selectOption("de");
  const title = JSON.parse(readFileSync("../src/languages/de.json", "utf8"))["poster.door_title"];
  expect(await print(button(page, "Print 1 door poster"), "german")).toMatchObject([
    { codes: [`${base}/s/b`], text: expect.stringContaining(title) },
  ]);
});

test("25,000 shops", async ({ page, watch, node }) => {
  const rows = Array.from({ length: 25_000 }, (_, i) =>
    [i, `Shop ${(i * 7919) % 25_000}`, `Town ${i % 5000}`, 48 + (i % 200) / 50, 8 + i / 6000].join(),
  );
  const timed = async (what: string, act: () => Promise<unknown>, selector: string, text: string) => {
    const began = performance.now();
    await act();
    await page.waitForFunction(([s, t]) => document.querySelector(s)?.textContent === t, [selector, text]);
    console.log(`25,000 shops, ${what}: ${Math.round(performance.now() - began)} ms`);
  };
  const press = (name: string) => () => page.locator("button", { hasText: name }).dispatchEvent("click");
  await manage(page, watch, await node());
  const csv = ["id,name,city,lat,lng", ...rows].join("\n");
  await timed("preview", () => drop(page, "all.csv", csv), ".manage-counts b", "25,000");
  await timed("import", press("Import 25,000"), ".manage a.primary", "Print posters");
  await link(page, "See your shops").click();
  await timed("load the page", () => page.reload(), "tbody a", "Shop 0");
  await timed("next page", press("Next"), "tbody a", "Shop 50");
  await timed("sort by name", press("Shop"), "tbody a", "Shop 24999");
  await timed("sort by city", press("City"), "tbody a", "Shop 0");
  await timed("filter", () => page.getByLabel("Find").fill("shop 12345"), "tbody a", "Shop 12345");
  await button(page, "Show all").click();
  await expect(names(page)).toHaveCount(50);
  expect((await download(page)).trim().split("\r\n")).toHaveLength(25_001);

  await link(page, "Posters for 25,000 shops").click();
  await button(page, "Just try it on this computer").click();
  await button(page, "Next").click();
  const printBatch = () => pressPrint(button(page, "Print 500 door posters"));
  await timed("draw 500 posters", printBatch, ".sheets .sheet-place", "Town 100");
  await expect(page.locator(".sheets .door")).toHaveCount(500);
});
