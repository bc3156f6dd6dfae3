// How the page shows lines, with real responses. Old reports look old, unknown lines never look short, and a closed
// store has no line.
import type { Page } from "@playwright/test";
import { expect, look, open, test } from "./look";
import { link, signIn } from "./manager";
import type { Store } from "./service";
import { lookAt } from "./shops";

const hour = 3_600_000;

/** The time of day in a zone. */
const clock = (at: number, timeZone: string) =>
  new Intl.DateTimeFormat("en-GB", { timeZone, hour: "2-digit", minute: "2-digit" }).format(at);

/**
 * A time zone in which it is afternoon, so that four hours ago and three hours from now are both today. None of these
 * zones has daylight saving.
 */
const afternoon = () =>
  ["Pacific/Honolulu", "America/Bogota", "Africa/Accra", "Asia/Karachi", "Australia/Brisbane"]
    .find((z) => /^(1[4-9]|20)/.test(clock(Date.now(), z)))!;

const go = (page: Page, address: string) => page.evaluate((a) => void (location.hash = a), address);

test.use({ locale: "en-GB" }); // 24 hours

test("lines that are new, old, usual, closed and not known", async ({ page, watch, node }) => {
  const n = await node();
  const zone = afternoon();
  /** The time of day there, so many minutes from now. */
  const at = (minutes: number) => clock(Date.now() + minutes * 60_000, zone);
  const spoken = (time: string) => time.replace(/^0/, "");
  const opens = at(120);
  const closes = at(25);
  const store = (id: string, east: number, hours = "24/7"): Store => ({
    id, name: `Shop ${id}`, lat: 50, lng: east, hours, timezone: zone, service_s: 60,
  });
  await n.load([
    store("new", 8.01, ""), store("office", 8.02), store("usual", 8.03), store("old", 8.04), store("back", 8.05),
    store("empty", 9.01), store("closed", 9.02, `Mo-Su ${opens}-${at(180)}`), store("shut", 9.03),
    store("late", 9.04, `Mo-Su 06:00-${closes}`), store("never", 9.05),
  ]);

  // Two weeks in which five people were waiting all the time, until four hours ago.
  const now = Date.now();
  const past = Array.from(
    { length: 28 * 24 },
    (_, i) => ({
      id: "usual", length: 5, observed_at: new Date(now - 4 * hour - (28 * 24 - 1 - i) * (hour / 2)).toISOString(),
    }),
  );
  const { results } = await n.ask("POST", "/v1/queues", JSON.stringify({ updates: past }));
  expect(results.filter((r: { applied: boolean }) => !r.applied)).toEqual([]);
  await n.report("new", 3);
  await n.say("office", { wait_s: 900 });
  await n.say("old", { length: 0, observed_at: new Date(now - 5 * hour).toISOString() });
  await n.report("back", 0);
  await n.say("back", { length: null });
  await n.report("empty", 0);
  await n.report("closed", 0);
  await n.report("shut", 0);
  await n.say("shut", { closed_until: new Date(now + 2 * hour).toISOString() });
  await n.report("late", 60);
  await expect.poll(async () => (await n.ask("GET", "/v1/stores/usual/queue")).basis, {
    message: "what is usual is learned once a minute", timeout: 240_000,
  }).toBe("usual");

  const row = (id: string) => page.locator(`.row[data-store="${id}"] .row-wait`);
  const pin = (id: string) => page.locator(`.map .pin[aria-label*="Shop ${id},"]`);
  /** Checks that no part of a store has a wait colour. */
  const grey = async (id: string) => {
    await expect(row(id).locator("b")).toHaveAttribute("style", /--wait: ?#93a1b3/);
    await expect(pin(id)).toHaveAttribute("style", /--wait: ?#93a1b3/);
  };
  await open(page, watch, `${n.url}/#people/50.00000,8.00000?by=drive&closed=1`);
  await expect(row("new")).toHaveText("about 3 min3 in line");
  await expect(row("office")).toContainText("about 15 min");
  await expect(row("office")).toContainText("reported");
  await expect(row("office")).not.toContainText("in line");
  await expect(row("usual")).toContainText("usually 5 min");
  await expect(row("usual")).toContainText(/last report \d h ago/);
  await expect(row("old")).toContainText("not known");
  await expect(row("old")).toContainText(/last report \d h ago/);
  await expect(row("back")).toHaveText("not knownno report");
  for (const id of ["usual", "old", "back"]) await grey(id);
  await expect(pin("usual")).toHaveClass(/usual/);
  await look(page, "open");
  await page.emulateMedia({ colorScheme: "light", forcedColors: "active" }); // with forced colours, shapes must do
  const border = (id: string) => row(id).locator("b").evaluate((b) => getComputedStyle(b, "::before").borderStyle);
  expect([await border("usual"), await border("new")]).toEqual(["dashed", "none"]);
  await page.screenshot({ path: test.info().outputPath("open-high-contrast.png") });
  await page.emulateMedia({ forcedColors: "none" });

  // Messages with no wait keep the rows right.
  await n.report("back", 2);
  await expect(row("back")).toContainText("about 2 min");
  await n.say("back", { length: null });
  await expect(row("back")).toHaveText("not knownno report");
  await n.say("back", { closed_until: new Date(now + 2 * hour).toISOString() });
  await expect(row("back")).toContainText("closed");

  await go(page, "people/50.00000,9.00000?by=drive&order=distance");
  await page.getByLabel("Hide closed").uncheck();
  await expect(row("closed")).toHaveText(`closedopens at ${spoken(opens)}`);
  await expect(row("shut")).toContainText(/closedopens at \d+:\d\d/);
  await expect(row("late")).toHaveText(`closes at ${spoken(closes)}before you would be served`);
  await expect(row("never")).toHaveText("not knownno report");
  await expect(row("empty")).toContainText("no wait");
  for (const id of ["closed", "shut", "late", "never"]) await grey(id);
  await look(page, "closed");
  await page.getByRole("button", { name: "Shortest line" }).click();
  await expect.poll(
    () => page.locator(".row").evaluateAll((rows) => rows.map((r) => (r as HTMLElement).dataset.store)),
  ).toEqual(["empty", "never", "late", "closed", "shut"]);

  for (const [id, place, says] of [
    ["usual", 8, /usually 5 minlast report/], ["closed", 9, /closedopens at/], ["old", 8, /not knownlast report/],
  ] as const) {
    await go(page, `people/50.00000,${place}.00000/${id}`);
    await expect(page.locator(".store h1")).toHaveText(`Shop ${id}`);
    await expect(page.locator(".store-wait")).toHaveText(says);
    await expect(page.locator(".store .spinner")).toHaveCount(0);
    if (id !== "old") await look(page, `panel-${id}`);
  }

  await test.step("the shop's own page says the same, and shows the usual day", async () => {
    await page.goto(`${n.url}/s/usual`);
    await expect(page.locator("#now")).toContainText(/Usual wait at this hour\s+About 5 min/);
    await expect(page.getByRole("img", { name: /:00, 5 min/ })).toHaveCount(24);
    await lookAt(page, "shop-usual", "phone");
    await n.report("usual", 8);
    await expect(page.locator(".reported .wait")).toHaveText("About 8 min");
    await lookAt(page, "shop");
  });

  // Managers see the wait against the usual one. That is tested here, because learning it takes a minute.
  await n.report("usual", 45);
  await page.goto(`${n.url}/#shops`);
  await signIn(page, n.key);
  await expect(page.getByRole("row", { name: "Shop usual" })).toContainText(/\d\d min5 min\+\d\d min/);
  await link(page, "Shop usual").click();
  await expect(page.getByRole("img", { name: /busiest hour.*usually 5 min/ })).toBeVisible();
});
