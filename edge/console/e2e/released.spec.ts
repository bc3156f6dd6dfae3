// Programs that were written against the released clients go on working.
import { join } from "node:path";
import { expect } from "@playwright/test";
import { root, run, test } from "./clients";

const programs = join(root, "edge/client/testdata/released");

test("a Go program of the release", async ({ node }) => {
  const { url, key } = await node();
  expect((await run(programs, "go", "run", ".", url, key)).trim().split("\n")).toEqual([
    "put true",
    "import 1",
    "set 180",
    "reported false",
    "nearby 1 A 3",
    "revoked true",
    "snapshot 3",
    "change 4",
    "removed true",
  ]);
});

test("a page of the release", async ({ page, shop }) => {
  await page.route("**/page.js", (route) => route.fulfill({ path: join(programs, "page.js") }));
  await page.goto(`${shop.url}/healthz`);
  expect(await page.evaluate(`import("/page.js").then((page) => page.run("${shop.key}"))`)).toEqual([
    "new true 1 10000 true",
    "set 180 local true true",
    "nearby id,queue 3",
    "queue 3",
    "get 168",
    "route true",
    "problem true ShortlineProblem 422 lat false",
    "snapshot true 3 none false local",
    "change a 4",
    "end 401",
  ]);
});
