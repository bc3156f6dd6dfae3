// Shared by all page tests: a watch on the page's errors and requests, axe, and screenshots.
import AxeBuilder from "@axe-core/playwright";
import { test as base, expect, type Locator, type Page } from "@playwright/test";
import { startNode, type Node } from "./service";

export { expect };

export class Watch {
  readonly asked: string[] = [];
  private faults: string[] = [];
  private hosts = new Set<string>();
  private forgiven: RegExp[] = [];

  constructor(page: Page) {
    page.on("pageerror", (e) => this.faults.push(`exception: ${e.stack ?? e.message}`));
    page.on("console", (m) => {
      if (m.type() === "error" || m.type() === "warning") {
        this.faults.push(`${m.type()}: ${m.text()} ${m.location().url}`);
      }
    });
    page.on("request", (r) => this.asks(r.url()));
    page.on("websocket", (s) => this.asks(s.url()));
  }

  private asks(address: string): void {
    this.asked.push(address);
    const { host, protocol } = new URL(address);
    if (!this.hosts.has(host) && protocol !== "data:" && protocol !== "blob:") {
      this.faults.push(`outside request: ${address}`);
    }
  }

  /** The page may ask these hosts, with their ports, and no others. */
  allow(...hosts: string[]): void {
    for (const host of hosts) this.hosts.add(host);
  }

  /** Ignores errors that the test itself causes. */
  forgive(...complaints: RegExp[]): void {
    this.forgiven.push(...complaints);
  }

  /** All errors so far, and requests to hosts that are not allowed. */
  get complaints(): string[] {
    return this.faults.filter((f) => !this.forgiven.some((r) => r.test(f)));
  }
}

/** A test that fails if its page logged errors. Its nodes stop when it ends. */
export const test = base.extend<{ watch: Watch; node: (...args: string[]) => Promise<Node> }>({
  node: async ({}, use) => {
    const nodes: Node[] = [];
    await use(async (...args) => {
      const n = await startNode(...args);
      nodes.push(n);
      return n;
    });
    await Promise.all(nodes.map((n) => n.end()));
  },
  watch: [
    async ({ page, node: _ }, use) => { // ends before the nodes stop, which would cause errors on the page
      const watch = new Watch(page);
      await use(watch);
      expect(watch.complaints, "what the page complained of").toEqual([]);
    },
    { auto: true },
  ],
});

/** Opens a page of a node. */
export async function open(page: Page, watch: Watch, url: string): Promise<void> {
  watch.allow(new URL(url).host);
  await page.goto(url);
}

/** Runs axe on the page. It returns the serious and critical violations, or all, each with its elements. */
export async function barriers(page: Page, all = false): Promise<string[]> {
  // Wait for colour transitions to end.
  await page.waitForFunction(
    () =>
      document.getAnimations()
        .every((a) => a.playState !== "running" || a.effect?.getComputedTiming().iterations === Infinity),
  );
  const { violations } = await new AxeBuilder({ page })
    .options({ preload: false, resultTypes: ["violations"] })
    .setLegacyMode()
    .analyze();
  return violations
    .filter((v) => all || v.impact === "serious" || v.impact === "critical")
    .map((v) => `${v.id}: ${v.help}: ` + v.nodes
      .map((n) => `${n.html.slice(0, 200)} (${n.any.concat(n.all, n.none).map((c) => c.message).join("; ")})`)
      .join(" | "));
}

const screens = { phone: { width: 390, height: 844 }, wide: { width: 1300, height: 850 } };

/**
 * Takes screenshots of the page in light and dark, on a phone and on a wide screen. It checks that nothing in the
 * header is cut off. Axe is slow, so it runs only on the light wide screen and the dark phone.
 */
export async function look(page: Page, state: string): Promise<void> {
  await test.step(`look: ${state}`, async () => {
    for (const [screen, size] of Object.entries(screens)) {
      await page.setViewportSize(size);
      for (const scheme of ["light", "dark"] as const) {
        await page.emulateMedia({ colorScheme: scheme });
        await expect(page.locator("html")).toHaveAttribute("data-theme", scheme);
        if ((screen === "wide") === (scheme === "light")) {
          expect.soft(await barriers(page), `${state}, ${screen}, ${scheme}`).toEqual([]);
        }
        expect.soft(await cut(page), `${state}, ${screen}, ${scheme}: text that is cut short`).toEqual([]);
        await page.screenshot({ path: test.info().outputPath(`${state}-${screen}-${scheme}.png`) });
      }
    }
  });
}

/** Lists the header's elements whose text does not fit, and the page if it is wider than its window. */
function cut(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const short = [...document.querySelectorAll<HTMLElement>(".top *")]
      .filter((e) => e.clientWidth > 1 && (e.scrollWidth > e.clientWidth || e.scrollHeight > e.clientHeight + 1));
    return short.map((e) => `${e.className || e.tagName}: ${e.innerText}`)
      .concat(document.documentElement.scrollWidth > innerWidth ? ["the page"] : []);
  });
}

/** Presses Tab until the element has the focus, and then Enter. */
export async function enter(page: Page, wanted: Locator): Promise<void> {
  await expect(wanted).toBeVisible();
  for (let i = 0; !(await wanted.evaluate((e) => e === document.activeElement)); i++) {
    expect(i, `Tab was pressed, and ${wanted} not reached`).toBeLessThan(100);
    await page.keyboard.press("Tab");
  }
  await page.keyboard.press("Enter");
}

/** Clicks on the map's middle. */
export async function clickMap(page: Page): Promise<void> {
  await expect(page.locator(".legend")).toBeVisible(); // the map comes after the panel
  const box = (await page.locator(".map").boundingBox())!;
  await page.mouse.click(box.x + box.width / 2, box.y + box.height / 2);
}
