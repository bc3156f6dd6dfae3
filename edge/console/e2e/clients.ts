// What the tests of edge/client share.
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { expect, type Page } from "@playwright/test";
import type * as served from "../../client/js/src/served";
import { test as base } from "./look";
import type { Node } from "./service";

export const root = resolve("../../..");
export const packageDir = join(root, "edge/client/js");

declare global {
  /** /shortline.js, in a page that loadClient has opened. */
  var lib: typeof served;
}

/** `shop` is a node with the store "a". `dir` is an empty folder. */
export const test = base.extend<{ shop: Node; dir: string }>({
  shop: async ({ node, watch }, use) => {
    const shop = await node();
    await shop.load([{ id: "a", name: "Corner", lat: 1, lng: 2 }]);
    watch.allow(new URL(shop.url).host);
    watch.forgive(/Failed to load resource|WebSocket connection to/); // the browser logs every refusal
    await use(shop);
  },
  dir: async ({}, use) => {
    const dir = mkdtempSync(join(tmpdir(), "shortline-client-"));
    await use(dir);
    rmSync(dir, { recursive: true, force: true });
  },
});

/** Runs a program, and returns what it prints. */
export function run(cwd: string, program: string, ...args: string[]): Promise<string> {
  // "npm test" passes on its own settings, such as its folder and --silent.
  const own = /^npm_config_(local_prefix|loglevel)$/;
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !own.test(name)));
  return new Promise((done, fail) =>
    execFile(program, args, { cwd, env }, (e, out) => (e ? fail(new Error(e.message + out)) : done(out))),
  );
}

/** A condition in a file of the built package. Making it false breaks a safeguard. */
export type Mutant = { file: string; condition: string };

/** Opens a page at a base URL, and imports its /shortline.js, or a mutant, as `lib`. */
export async function loadClient(page: Page, base: string, mutant?: Mutant): Promise<void> {
  if (mutant) {
    const source = (file: string) => readFileSync(join(packageDir, "dist", file), "utf8");
    expect(source(mutant.file)).toContain(mutant.condition);
    await page.route("**/mutant/*", (route) => {
      const file = basename(route.request().url());
      const body = file === mutant.file ? source(file).replace(mutant.condition, "false") : source(file);
      return route.fulfill({ contentType: "text/javascript", body });
    });
  }
  await page.goto(`${base}/healthz`);
  await page.evaluate(`import("${base}/${mutant ? "mutant/index" : "shortline"}.js").then((m) => { window.lib = m; })`);
}
