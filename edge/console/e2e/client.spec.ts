// The JavaScript client in a browser, against a real node, with faults injected between them.
import { expect, type Page, type Route, type WebSocket } from "@playwright/test";
import { loadClient, test } from "./clients";

// To record the body of a HEAD response, tracing sends a GET. That would take the only slot of the full node below.
test.use({ trace: "off" });

const once = (page: Page, url: string, handle: (route: Route) => unknown) => page.route(url, handle, { times: 1 });
const loseAnswer = (route: Route) => route.fetch().then(() => route.abort());
const busy = (after: string) => (route: Route) => route.fulfill({ status: 429, headers: { "Retry-After": after } });

test("search, fields and a later time", async ({ page, shop }) => {
  await loadClient(page, shop.url);
  const got = await page.evaluate(async (key) => {
    const s = new lib.Shortline({ key });
    const place = { lat: 5, lng: 5 };
    await s.putStore({ id: "b", name: "Café & Co", brand: "B", tags: ["x", "y"], ...place });
    await s.setQueue("b", { length: 2 });
    return [
      (await s.search({ q: "cafe & c", ...place })).stores.map((store) => store.name),
      (await s.nearby({ ...place, fields: ["id", "brand", "tags"], tag: ["x", "y"] })).stores,
      (await s.nearby({ ...place, at: new Date(Date.now() + 120_000) })).stores[0].expected?.length,
    ];
  }, shop.key);
  expect(got).toEqual([["Café & Co"], [{ id: "b", brand: "B", tags: ["x", "y"] }], expect.any(Number)]);
});

test("conditional writes from another origin", async ({ page, watch, shop }) => {
  const origin = shop.url.replace("127.0.0.1", "shop.localhost");
  watch.allow(new URL(origin).host);
  await loadClient(page, origin);
  const got = await page.evaluate(async ([server, key]) => {
    const s = new lib.Shortline({ server, key });
    const outcome = (call: Promise<unknown>) => call.then(() => "ok", (e) => e.status ?? e.name);
    const { store, etag } = await s.store("a");
    const saved = await s.putStore({ ...store, name: "Anna's" }, { ifMatch: etag });
    return [
      await outcome(s.putStore({ ...store, name: "Ben's" }, { ifMatch: etag })),
      await outcome(s.putStore(store, { ifNoneMatch: "*" })),
      await outcome(s.deleteStore("a", { ifMatch: etag })),
      await outcome(s.deleteStore("a", { ifMatch: "" })),
      await outcome(s.deleteStore("..")),
      (await s.store("a")).store.name,
      await outcome(s.deleteStore("a", { ifMatch: saved.etag })),
    ];
  }, [shop.url, shop.key]);
  expect(got).toEqual([412, 412, 412, "TypeError", "TypeError", "Anna's", "ok"]);
});

test("a write whose answer is lost is no conflict with itself", async ({ page, shop }) => {
  await loadClient(page, shop.url);
  await once(page, "**/stores/b", loseAnswer);
  const create = (key: string) =>
    new lib.Shortline({ key })
      .putStore({ id: "b", name: "B", lat: 1, lng: 1 }, { ifNoneMatch: "*" })
      .catch((e) => e.type);
  expect(await page.evaluate(create, shop.key)).toBe("/problems/outcome-unknown");
});

for (const mutant of [undefined, { file: "client.js", condition: "call.idempotencyKey" }]) {
  const title = mutant ? "mutant: without its key, a retry counts twice" : "on a plain http page, a retry counts once";
  test(title, async ({ page, watch, shop }) => {
    const server = "http://shop.test"; // the route below answers for it
    watch.allow("shop.test");
    let writes = 0;
    await page.route(`${server}/**`, async (route) => {
      const response = await route.fetch({ url: route.request().url().replace(server, shop.url) });
      await (route.request().method() === "POST" && writes++ === 0 ? route.abort() : route.fulfill({ response }));
    });
    await loadClient(page, server, mutant);
    const got = await page.evaluate(async (options) => {
      const s = new lib.Shortline(options);
      await s.setQueue("a", { delta: 1 });
      return [typeof crypto.randomUUID, (await s.setQueue("a", { delta: 1 })).length, s.servers];
    }, { server, key: shop.key });
    expect(got).toEqual(["undefined", mutant ? 3 : 2, [server]]);
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });
}

// The two tests of Retry-After assert lower bounds only, which a slow machine cannot break.
test("calls keep to Retry-After", async ({ page, shop }) => {
  await loadClient(page, shop.url);
  const ask = () => page.evaluate(() => new lib.Shortline().queue("a").then((q) => q.id, (e) => e.retryAfter));
  const begin = performance.now();
  const second = page.waitForRequest("**/v1/route").then(() => performance.now());
  await once(page, "**/queue", busy("2"));
  expect(await ask()).toBe("a");
  expect((await second) - begin).toBeGreaterThan(1_990);

  for (const tooLong of ["3600", new Date(Date.now() + 3_600_000).toUTCString()]) {
    await once(page, "**/queue", busy(tooLong));
    expect(await ask()).toBeGreaterThan(3_000);
  }
});

test("a feed keeps to the Retry-After of a full node", async ({ page, watch, node }) => {
  const { url } = await node("--live-connections=1");
  watch.allow(new URL(url).host);
  watch.forgive(/Failed to load resource|WebSocket connection to/);
  await loadClient(page, url);
  const other = await fetch(`${url}/v1/live/sse?store=a`);
  const refused = page.waitForResponse((answer) => answer.status() === 503);
  const begin = performance.now();
  const fed = page.evaluate(() => new Promise((onSnapshot) => new lib.Shortline().live({ stores: ["a"], onSnapshot })));
  expect((await refused).headers()["retry-after"]).toBe("5");
  await other.body!.cancel();
  await fed;
  expect(performance.now() - begin).toBeGreaterThan(4_990);
});

test("a signal ends requests, pauses and feeds", async ({ page, shop }) => {
  await page.clock.install({ time: 0 });
  await loadClient(page, shop.url);
  await page.clock.pauseAt(3_600_000); // no timeout or pause ends by itself
  const start = async (call: string, reached: Promise<unknown>) => {
    await page.evaluate("window.life = new AbortController(); window.signal = life.signal");
    const result = page.evaluate(`Promise.resolve(new lib.Shortline().${call}).catch((e) => e)`);
    await reached;
    await page.evaluate('life.abort("enough")');
    return result;
  };
  await page.route("**/hangs", () => {});
  await page.route("**/busy", busy("9"));
  expect(await start('get("/hangs", { signal })', page.waitForRequest("**/hangs"))).toBe("enough");
  const answered = page.waitForResponse("**/busy").then((answer) => answer.finished());
  expect(await start('get("/busy", { signal })', answered)).toBe("enough");
  expect(await page.evaluate('new lib.Shortline().queue("a", { signal }).catch((e) => e)')).toBe("enough");

  const socket = new Promise<WebSocket>((done) => page.on("websocket", (s) => s.on("framereceived", () => done(s))));
  await start('live({ stores: ["a"], signal })', socket);
  await expect.poll(async () => (await socket).isClosed()).toBe(true);
});

test("a withdrawn report is not held back", async ({ page, shop }) => {
  await shop.report("a", 3);
  await page.clock.install({ time: 0 });
  await loadClient(page, shop.url);
  await page.clock.pauseAt(3_600_000);
  const line = await page.evaluate((key) => {
    const s = new lib.Shortline({ key });
    const onSnapshot = () => void s.setQueue("a", { length: null });
    return new Promise((onChange) => s.live({ stores: ["a"], onSnapshot, onChange }));
  }, shop.key);
  expect(line).toMatchObject({ length: null });
});

test("a slow read does not take back the token of a write", async ({ page, shop }) => {
  await loadClient(page, shop.url);
  const client = await page.evaluateHandle((key) => new lib.Shortline({ key }), shop.key);
  let written = "";
  await once(page, "**/stores/a", async (route) => {
    const response = await route.fetch();
    written = await client.evaluate((s) => s.setQueue("a", { length: 1 }).then(() => s.token));
    await route.fulfill({ response });
  });
  expect(await client.evaluate((s) => s.store("a").then(() => s.token))).toBe(written);
});

test("a wrong server is a clear error", async ({ page, shop }) => {
  await loadClient(page, shop.url);
  await expect(page.evaluate(() => new lib.Shortline({ server: "localhost:8080" }))).rejects.toThrow(/must be a URL/);
  await once(page, "**/queue", (route) => route.fulfill({ contentType: "text/html", body: "Log in to the Wi-Fi" }));
  await expect(page.evaluate(() => new lib.Shortline().queue("a"))).rejects.toThrow(/is not JSON/);
});
