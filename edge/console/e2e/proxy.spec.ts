// The pages under a path of a proxy.
import { clickMap, expect, open, test } from "./look";
import { behindNginx } from "./nginx";

test("the console works under a path of nginx", async ({ page, watch, node }, info) => {
  // It must work whether or not the node was told of the proxy: one way with each kind of map.
  const n = await node(...(info.project.name === "plain" ? ["--trust-proxy=127.0.0.1"] : []));
  await n.load([{ id: "a", name: "Corner", lat: 1, lng: 2 }]);
  await n.report("a", 3);
  await behindNginx(n.url, async (base) => {
    await open(page, watch, base); // without the last slash
    await expect(page.locator(".figures")).toContainText("3");
    await expect(page.locator(test.info().project.name === "webgl" ? ".maplibregl-canvas" : ".plain-map"))
      .toBeVisible();
    await clickMap(page);
    await expect(page.locator(".row-wait")).toContainText("3 in line");
    await n.report("a", 47);
    await expect(page.locator(".row-wait")).toContainText("47 in line");
    await expect.poll(() => watch.asked).toContain(`${base.replace("http", "ws")}/v1/live`);

    const asAdmin = page.waitForResponse((r) => r.url().startsWith(`${base}/admin/v1/`) && r.ok());
    await page.getByRole("link", { name: "For operators" }).click();
    await page.getByLabel("Admin key").fill(n.key);
    await page.getByRole("button", { name: "Continue as operator" }).click();
    await asAdmin;

    await page.locator('.top a[href$="docs"]').click();
    await page.getByRole("link", { name: "openapi.json" }).click();
    await expect(page).toHaveURL(`${base}/openapi.json`);
    watch.forgive(/favicon/);
    const paths = watch.asked.filter((a) => /^(http|ws)/.test(a)).map((a) => new URL(a).pathname);
    expect(paths.filter((path) => !path.startsWith("/queues"))).toEqual([]);
  });
});

test("shortline.js keeps the server that it came from", async ({ page, watch, node }) => {
  const n = await node();
  await behindNginx(n.url, async (base) => {
    watch.forgive(/favicon/);
    await open(page, watch, `${base}/healthz`);
    const regions = [n.url, "https://eu.test"].map((url) => ({ url })); // as an older release lists them
    await page.route("**/v1/route", (route) => route.fulfill({ json: { regions } }));
    const servers = await page.evaluate(`import("${base}/shortline.js").then(async ({ Shortline }) => {
      const client = new Shortline();
      await client.route();
      return client.servers;
    })`);
    expect(servers).toEqual(["https://eu.test", base]);
  });
});
