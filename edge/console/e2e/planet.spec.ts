// The console over three real regions.
import type { Locator, Page, TestInfo } from "@playwright/test";
import type { Operation } from "../src/api/types";
import { barriers, enter, expect, look, open, test } from "./look";
import { startPlanet, type Planet } from "./service";
import { bakery, newCode, settled, tapSeen } from "./shops";

const strict = process.env.SHORTLINE_TEST_LONG === "1";

let planet: Planet;
test.beforeAll(async () => {
  test.setTimeout(300_000);
  planet = await startPlanet("--nodes=1");
});
test.afterAll(() => planet?.end());

/** Waits until both standbys confirm writes. Then a failover loses nothing, even if only one of them is left. */
async function steady(region: string): Promise<void> {
  await expect
    .poll(
      async () => {
        const cluster = await planet.api(region).ask("GET", "/admin/v1/cluster");
        return !cluster.operation && cluster.durability.mode === "quorum" && cluster.sync.length === 2 &&
          !cluster.risk?.barred;
      },
      { message: "both standbys confirm writes" },
    )
    .toBe(true);
}

test("three regions: a change seen, the primary moved, regions killed", async ({ page, watch, browser }, info) => {
  const [us, eu, ap] = ["us-east", "eu-west", "ap-southeast"].map(planet.api);
  watch.allow(...planet.hosts);
  const { stores } = await us.ask("GET", "/v1/nearby?lat=51.5074&lng=-0.1278&limit=1");
  const store = await us.ask("GET", `/v1/stores/${stores[0].id}`);
  // A closed store would have no line.
  await us.ask("PUT", `/v1/stores/${store.id}`, JSON.stringify({ ...store, hours: "24/7" }));
  await us.report(store.id, 3);
  await open(page, watch, `${ap.url}/#people/${store.lat},${store.lng}?order=distance`);
  const queue = page.locator(`.row[data-store="${store.id}"] .row-wait`);
  await expect(queue).toContainText("3 in line");
  await expect(page.getByText(/^Live stores: \d+$/)).toBeVisible(); // the page has its live connection

  await test.step("a queue reported in another region is seen", async () => {
    const seen = page.evaluate(
      (id) =>
        new Promise<number>((done) => {
          const look = () =>
            document.querySelector(`.row[data-store="${id}"] .row-wait`)?.textContent?.includes("41 in line") &&
              done(Date.now());
          new MutationObserver(look)
            .observe(document.querySelector(".rows")!, { subtree: true, childList: true, characterData: true });
        }),
      store.id,
    );
    const sent = Date.now();
    await eu.report(store.id, 41);
    report(info, "from a POST in eu-west to the page of ap-southeast", (await seen) - sent);
  });

  const [till, customer] = [await browser.newPage(), await browser.newPage()];
  await test.step("a tap at a till is seen in another region", async () => {
    await steady("eu-west");
    await eu.load([bakery]);
    await eu.report(bakery.id, 3);
    await till.goto(eu.url + (await newCode(eu)).path);
    await ap.ask("GET", `/v1/stores/${bakery.id}/queue?consistency=strong`);
    await customer.goto(`${ap.url}/s/${bakery.id}`);
    await settled(till, 3);
    await tapSeen(till, customer, 4); // now both have their connections
    await settled(till, 4);
    report(info, "from a tap in eu-west to the shop's page of ap-southeast", await tapSeen(till, customer, 5));
  });

  await test.step("an operator comes", async () => {
    await page.getByRole("link", { name: "For operators" }).click();
    await expect(page.locator(".region")).toHaveCount(3);
    await expect(page.locator(".region-pin")).toHaveCount(3);
    await expect(page.locator(".region-verbs")).toHaveCount(0); // not for everybody
    await page.locator(".signin input").fill(planet.key);
    await page.getByRole("button", { name: "Continue as operator" }).click();
    await expect(page.locator(".region-verbs")).toHaveCount(3);
    await steady("ap-southeast");
    await look(page, "regions");
  });

  // Real operations end too quickly to inspect, so the page gets a mocked response.
  for (const kind of ["switchover", "failover", "reinstate", "of a newer region"] as const) {
    await test.step(`a ${kind} is under way`, async () => {
      await underWay(page, kind);
      await expect(page.locator(".under-way h2"))
        .toContainText(kind === "reinstate" ? "us-east is made primary again" : `${kind} from us-east to eu-west`);
      await expect(page.locator(".under-way li.now")).toHaveCount(kind === "of a newer region" ? 0 : 1);
      await expect(page.locator(".under-way li.done")).not.toHaveCount(0);
      if (kind === "switchover" || kind === "failover") await look(page, `${kind}-under-way`);
      await page.unrouteAll({ behavior: "wait" }); // an answer may be on its way
      await expect(page.locator(".under-way")).toHaveCount(0);
    });
  }

  await test.step("a view that cannot show an answer says so, and comes back", async () => {
    watch.forgive(/the view regions: TypeError/);
    await page.route("**/v1/regions", (route) => route.fulfill({ json: { regions: null } }));
    await expect(page.locator(".notice.error")).toContainText("This part of the page broke");
    await page.unrouteAll({ behavior: "wait" });
    await page.getByRole("button", { name: "Try again" }).click();
    await expect(page.locator(".region-verbs")).toHaveCount(3);
  });

  const region = page.locator("#region-eu-west");
  await test.step("a region is drained and undrained, automation paused and resumed", async () => {
    await carryOut(page, region.getByRole("button", { name: "Drain…" }), "Drain");
    await expect(region.locator(".chip.warn")).toHaveText("drained");
    await carryOut(page, region.getByRole("button", { name: "Undrain…" }), "Undrain");
    await expect(region.locator(".chip.warn")).toHaveCount(0);
    const paused = page.locator(".notice", { hasText: "Automation is paused by" });
    await carryOut(page, page.getByRole("button", { name: "Pause automation…" }), "Pause");
    await expect(paused).toContainText("by a test");
    await carryOut(page, paused.getByRole("button", { name: "Resume…" }), "Resume");
    await expect(paused).toHaveCount(0);
  });

  await test.step("a failover wants the region's name typed out", async () => {
    await region.getByRole("button", { name: "Fail over…" }).click();
    const dialog = page.getByRole("dialog");
    await expect(dialog.locator(".notice.warning")).toContainText("not-suspected"); // the primary is healthy
    await dialog.getByLabel("override the rule not-suspected").check();
    await expect(dialog.locator(".notice.warning")).toHaveCount(0);
    const button = dialog.getByRole("button", { name: "Fail over" });
    const name = dialog.getByLabel("to confirm");
    for (const typed of ["", "eu-wes", "us-east"]) {
      await name.fill(typed);
      await expect(button, `with "${typed}" typed`).toBeDisabled();
    }
    await name.fill("eu-west");
    await expect(button).toBeEnabled();
    await dialog.getByRole("button", { name: "Cancel" }).click();
    await expect(dialog).toHaveCount(0);
  });

  await test.step("all can be reached by the keyboard alone", async () => {
    const pause = page.getByRole("button", { name: "Pause automation…" });
    await enter(page, pause);
    await expect(page.getByRole("dialog")).toBeVisible();
    await page.keyboard.press("Escape");
    await expect(page.getByRole("dialog")).toHaveCount(0);
    await expect(pause).toBeFocused();
    await enter(page, page.getByRole("link", { name: "People" }));
    await expect(page.locator(".legend")).toBeVisible();
    await enter(page, page.locator(".map canvas")); // looks around its middle
    await enter(page, page.locator(".row-head").first());
    await expect(page.locator(".store h1")).toBeVisible();
    await enter(page, page.getByRole("link", { name: "For operators" }));
    await expect(page.locator(".region-verbs")).toHaveCount(3);
  });

  await test.step("the primary is switched over from the page", async () => {
    await steady("ap-southeast"); // the drained region is a standby again
    await region.getByRole("button", { name: "Make primary" }).click();
    const dialog = page.getByRole("dialog");
    await expect(dialog.locator(".expected")).toContainText("writes wait");
    await look(page, "switchover-dialog");
    await dialog.getByLabel("Reason").fill("from the page");
    await dialog.getByRole("button", { name: "Switch over" }).click();
    await expect(region.locator(".chip.primary")).toBeVisible();
    await expect(page.locator(".history .switchover", { hasText: "from the page" }).locator(".shares")).toBeVisible();
    const epoch = /epoch (\d+)/.exec(await page.locator(".figures.state").innerText())![1];
    await expect(page.locator(".epochs"))
      .toHaveAttribute("aria-label", new RegExp(`us-east for .*, then epoch ${epoch}: eu-west for`));
    await expect(page.locator(".epochs g g text", { hasText: epoch })).toBeVisible();
    expect(await barriers(page)).toEqual([]);
  });

  await test.step("the primary's region is killed", async () => {
    await steady("ap-southeast");
    watch.forgive(/ERR_CONNECTION|WebSocket connection/);
    planet.kill("eu-west");
    await expect(page.locator("#region-eu-west .chip.bad")).toBeVisible();
    await expect(page.locator(".region:not(#region-eu-west) .chip.primary")).toBeVisible();
    await expect(page.locator(".history .failover")).toContainText("by itself");
    await expect(page.getByRole("button", { name: "Acknowledge" })).toBeVisible();
    await look(page, "failed-over");
  });

  await test.step("the till of the killed region opens, and reports to another", async () => {
    await till.reload();
    await tapSeen(till, customer, 6);
    await Promise.all([till.close(), customer.close()]);
  });

  await test.step("the page's own region is killed, and the page goes on with data from another", async () => {
    await expect.poll(planet.primary).not.toBe("eu-west");
    planet.kill("ap-southeast");
    await page.getByRole("link", { name: "People" }).click();
    await page.evaluate((at) => void (location.hash = `people/${at}`), `${store.lat},${store.lng}?order=distance`);
    await expect(page.locator(".connection.elsewhere")).toHaveAttribute("title", "us-east");
    await expect(queue).toContainText("41 in line");
    await look(page, "elsewhere");
  });
});

/** Reports how long something took, in milliseconds; on a quiet machine it must be a second at most. */
function report(info: TestInfo, what: string, ms: number): void {
  console.log(`${what}: ${ms} ms`);
  info.annotations.push({ type: "duration", description: `${what}: ${ms} ms` });
  if (strict) expect(ms, what).toBeLessThanOrEqual(1000);
}

/** Opens a command's dialog with its button, and runs the command. */
async function carryOut(page: Page, opens: Locator, verb: string): Promise<void> {
  await opens.click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Reason").fill("by a test");
  await dialog.getByRole("button", { name: verb, exact: true }).click();
  await expect(dialog).toHaveCount(0);
}

/** Mocks a half-finished operation for the page. */
async function underWay(page: Page, kind: string): Promise<void> {
  const at = new Date().toISOString();
  const mark = (step: string, took_ms: number) => ({ step, at, took_ms });
  const operation: Operation = {
    kind: kind as Operation["kind"], epoch: 2, from: "us-east", to: "eu-west",
    by: kind === "failover" ? "ap-southeast" : "admin", begun: at, automatic: kind === "failover",
    why: kind === "failover" ? "the lease was not renewed, and its database does not answer" : "maintenance in us-east",
    step: "detach",
    marks: [
      mark("intent", 3), mark("lease", kind === "failover" ? 1720 : 8),
      ...(kind === "switchover" ? [mark("read-only", 21), mark("catch-up", 34)] : []),
      mark(kind === "reinstate" ? "promote" : "detach", 12),
    ],
    ...(kind === "reinstate" ? { to: undefined, target: "us-east", step: "target" } : {}),
  };
  await page.route("**/admin/v1/cluster", async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: { ...(await response.json()), operation } });
  });
}
