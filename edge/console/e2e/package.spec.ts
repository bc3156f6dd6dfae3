// The npm package as an app gets it, with the examples of its README. Nothing here asks a registry.
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect } from "@playwright/test";
import { packageDir, root, run, test } from "./clients";

const tools = join(packageDir, "node_modules");
const manifest = (dir: string) => JSON.parse(readFileSync(join(dir, "package.json"), "utf8"));
const npm = (dir: string, ...args: string[]) => run(dir, "npm", ...args, "--offline", "--no-audit", "--no-fund");

function example(language: string, server: string): string {
  const [, rest] = readFileSync(join(packageDir, "README.md"), "utf8").split("```" + language + "\n");
  return rest.split("```")[0].replace("http://127.0.0.1:8080", server);
}

/** Each returns what to give to npm install. */
const sources: Record<string, (dir: string) => Promise<string>> = {
  "a tarball": async (dir) => join(dir, (await npm(packageDir, "pack", "--pack-destination", dir)).trim()),
  // A repository of its own, so that changes count before they are committed.
  "a git URL": async (dir) => {
    const repo = join(dir, "repo");
    for (const path of ["package.json", ".gitignore", "edge/client"]) {
      cpSync(join(root, path), join(repo, path), { recursive: true, filter: (from) => from !== tools });
    }
    const config = ["user.name=Test", "user.email=test@example.org", "commit.gpgsign=false"].flatMap((s) => ["-c", s]);
    for (const args of ["init", "add .", "commit -m all"]) await run(repo, "git", ...config, ...args.split(" "));
    return `git+file://${repo}`;
  },
};

const reactApp = `import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { Wait } from "./hook.js";
const root = createRoot(document.body.appendChild(document.createElement("main")));
Object.assign(window, { show: (id: string) => root.render(<StrictMode>{id && <Wait id={id} />}</StrictMode>) });`;

for (const [name, source] of Object.entries(sources)) {
  test(`the README works with the package from ${name}`, async ({ page, shop, dir }) => {
    await shop.load([{ id: "b", name: "Times Square", lat: 40.758, lng: -73.9855 }]);
    await shop.report("b", 2);
    const app = join(dir, "app");
    const files = {
      "package.json": '{"type":"module"}',
      "first.js": example("js", shop.url),
      "hook.tsx": example("tsx", shop.url),
      "app.tsx": reactApp,
    };
    mkdirSync(app);
    for (const [file, text] of Object.entries(files)) writeFileSync(join(app, file), text);
    await npm(app, "install", await source(dir));
    expect(manifest(join(app, "node_modules/shortline-client")).version).toBe(manifest(packageDir).version);
    expect(await run(app, "node", "first.js")).toMatch(/^Times Square \d+ s\n$/);

    symlinkSync(tools, join(dir, "node_modules")); // for React
    const tool = (name: string, args: string) => run(app, join(tools, ".bin", name), ...args.split(" "));
    await tool("tsc", "--strict --noEmit --module nodenext --jsx react-jsx --allowJs --checkJs app.tsx first.js");
    await tool("esbuild", "app.tsx --bundle --jsx=automatic --outfile=bundle.js");

    let sockets = 0;
    page.on("websocket", (socket) => {
      sockets++;
      socket.on("close", () => sockets--);
    });
    await page.goto(`${shop.url}/healthz`);
    await page.addScriptTag({ path: join(app, "bundle.js") });
    const wait = page.locator("main");
    await shop.report("b", 2); // the first report has aged
    await page.evaluate('show("b")');
    await expect(wait).toHaveText("2 min");
    await page.evaluate('show("a")');
    await expect(wait).toHaveText("Not known");
    for (const length of [7, 9]) {
      await shop.report("a", length);
      await expect(wait).toHaveText(`${length} min`);
    }
    await page.evaluate('show("")');
    await expect.poll(() => sockets).toBe(0);
  });
}

test("/shortline.js stays small", () => {
  expect(gzipSync(readFileSync(join(root, "edge/shortline.js"))).length).toBeLessThan(5_000);
});
