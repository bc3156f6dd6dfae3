import { accessSync, constants } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { defineConfig } from "@playwright/test";

/** The system's own Chromium; none is downloaded. */
function chromium(): string {
  const names = ["chromium", "chromium-browser", "google-chrome"];
  const all = (process.env.PATH ?? "").split(delimiter).flatMap((folder) => names.map((name) => join(folder, name)));
  for (const path of all) {
    try {
      accessSync(path, constants.X_OK);
      return path;
    } catch {
      // the next one
    }
  }
  throw new Error("Chromium is missing; install it with: scripts/setup chromium");
}

const executablePath = chromium();
/** Draws by software, which works without a graphics card. */
const webgl = {
  launchOptions: { executablePath, args: ["--use-gl=angle", "--use-angle=swiftshader", "--enable-unsafe-swiftshader"] },
};
/** Without WebGL, the page uses the plain map. */
const plain = { launchOptions: { executablePath, args: ["--disable-3d-apis"] } };
/** With a font like those that most people have, if it is installed (Debian: fonts-inter). */
const pictures = {
  launchOptions: {
    ...webgl.launchOptions, env: { ...process.env, FONTCONFIG_FILE: resolve("fonts.conf") } as Record<string, string>,
  },
};

export default defineConfig({
  outputDir: "results", // screenshots of each state; traces of what failed
  forbidOnly: Boolean(process.env.CI),
  workers: 1, // several browsers and a planet would be too much for two cores
  timeout: 600_000,
  expect: { timeout: 90_000 }, // allows for a busy machine
  reporter: "list",
  use: {
    viewport: { width: 1300, height: 850 },
    actionTimeout: 90_000,
    trace: { mode: "retain-on-failure", screenshots: false },
    screenshot: "only-on-failure",
  },
  projects: [
    { name: "plain", testIgnore: ["frames.spec.ts", "slow.spec.ts", "readme.spec.ts"], use: plain },
    { name: "webgl", testMatch: "{nearby,proxy,slow,streets,frames}.spec.ts", use: webgl },
    { name: "readme", testMatch: "readme.spec.ts", use: pictures },
  ],
});
