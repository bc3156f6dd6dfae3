// Each live client behind a real nginx that loses its node. After the cut, nginx reaches a node that lags.
import { spawn } from "node:child_process";
import { join } from "node:path";
import { setTimeout as lasting } from "node:timers/promises";
import { expect, type Page } from "@playwright/test";
import { loadClient, root, run, test, type Mutant } from "./clients";
import { Link, type Cut } from "./link";
import type { Watch } from "./look";
import { behindNginx } from "./nginx";
import { env, program, type Node } from "./service";

/** Starts to follow the store "a". It says "connected to URL" and "N in line". It returns a stop function. */
type Client = (base: string, say: (text: string) => void) => Promise<() => unknown>;

const command = (file: string, ...args: string[]): Client => async (base, say) => {
  const child = spawn(file, [...args, base.replace("shop.localhost", "127.0.0.1")], { env });
  for (const out of [child.stdout, child.stderr]) out.on("data", (text) => say(String(text)));
  return () => child.kill();
};

const browser = (page: Page, watch: Watch, mutant?: Mutant): Client => async (base, say) => {
  watch.allow(new URL(base).host);
  page.on("console", (message) => message.type() === "log" && say(message.text() + "\n"));
  await loadClient(page, base, mutant);
  await page.evaluate((server) => {
    new lib.Shortline({ server }).live({
      stores: ["a"],
      onSnapshot: (s) => console.log(`connected to ${s.server}, ${s.stores[0].length} in line`),
      onChange: (line) => console.log(`${line.length} in line`),
    });
  }, base);
  return () => page.goto("about:blank");
};

/** Returns the lengths that the client delivers. The reports are 1, 2, 3, and the lagging node misses 2. */
async function across(how: Cut, seconds: number, name: string, client: Client, node: () => Promise<Node>) {
  const [lagging, first] = [await node(), await node()];
  for (const [i, n] of [lagging, first].entries()) {
    await n.load([{ id: "a", name: "Corner", lat: 1, lng: 2 }]);
    await n.report("a", i + 1);
  }
  const link = new Link(first.url);
  let said = "";
  await behindNginx(await link.listen(), async (base) => {
    const stop = await client(base, (text) => (said += text));
    const says = (text: RegExp, from = 0) =>
      expect.poll(() => said.slice(from), { message: name, intervals: [20] }).toMatch(text);
    try {
      await says(/2 in line/);
      link.cut(how);
      await lasting(seconds * 1000);
      await expect.poll(() => link.failed, `${name} tries during the cut`).toBeGreaterThan(0);
      link.mend(lagging.url);
      const mended = Date.now();
      await says(/connected to \S+\/queues/, said.length);
      console.log(`${how} for ${seconds} s: ${name} is back ${((Date.now() - mended) / 1000).toFixed(1)} s later`);
      await lagging.report("a", 3);
      await says(/3 in line/);
    } finally {
      await stop();
    }
  }).finally(() => link.end());
  return [...new Set([...said.matchAll(/(\d+) in line/g)].map((match) => Number(match[1])))];
}

test.beforeEach(({ watch }) => watch.forgive(/Failed to load resource|WebSocket connection to/));

for (const [how, seconds] of [["closed", 1], ["closed", 10], ["closed", 60], ["silent", 60]] as const) {
  test(`clients go on and tell nothing older: ${how} for ${seconds} s`, async ({ page, watch, node, dir }) => {
    test.skip(seconds > 1 && process.env.SHORTLINE_TEST_LONG !== "1", "set SHORTLINE_TEST_LONG=1");
    await run(root, "go", "build", "-o", dir, "./edge/client/testdata/follow");
    const clients = {
      "shortline.js": browser(page, watch),
      "Go Live": command(join(dir, "follow")),
      "queue watch": command(program, "queue", "watch", "a", "--server"),
    };
    await Promise.all(
      Object.entries(clients).map(async ([name, client]) => {
        expect(await across(how, seconds, name, client, node), name).toEqual([2, 3]);
      }),
    );
  });
}

test("mutant: a client that holds nothing back tells the older report", async ({ page, watch, node }) => {
  const client = browser(page, watch, { file: "told.js", condition: "time(line) < time(before)" });
  expect(await across("closed", 0, "the mutant", client, node)).toEqual([2, 1, 3]);
});
