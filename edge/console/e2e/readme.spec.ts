// The pictures of the README. The streets are Monaco's; the shops are invented. See docs/map.md for the first command:
//
//   pmtiles extract https://build.protomaps.com/YYYYMMDD.pmtiles /tmp/monaco.pmtiles --bbox=7.40,43.72,7.45,43.76
//   MAP=/tmp/monaco.pmtiles npm run readme
import { writeFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import { Film } from "./film";
import { expect, open, test } from "./look";
import { startPlanet } from "./service";
import { button, newCode, settled } from "./shops";

const images = "../../../docs/images";

const shops: [name: string, street: string, lat: number, lng: number, waiting: number][] = [
  ["Café Mistral", "Rue Grimaldi", 43.7362, 7.4203, 1],
  ["Le Petit Grain", "Rue Basse", 43.7314, 7.4235, 2],
  ["Ristretto", "Av. d’Ostende", 43.7380, 7.4262, 3],
  ["La Tasse Bleue", "Avenue Albert II", 43.7301, 7.4165, 11],
  ["Maison Moka", "Bd de Suisse", 43.7392, 7.4228, 5],
  ["Café des Halles", "Place d'Armes", 43.7330, 7.4192, 12],
  ["Le Belvédère", "Boulevard de Belgique", 43.7352, 7.4167, 7],
  ["Crème et Sucre", "Boulevard des Moulins", 43.7414, 7.4265, 9],
  ["Le Phare", "Quai Antoine", 43.7332, 7.4276, 4],
  ["Les Cactus", "Boulevard du Jardin Exotique", 43.7335, 7.4150, 8],
];

test.use({ trace: "off", locale: "en-IE", viewport: { width: 1360, height: 780 } });

/** Waits until MapLibre has taken over and its picture has stopped changing. */
async function drawn(page: Page): Promise<void> {
  await expect(page.locator(".maplibregl-canvas")).toBeVisible();
  let last = "";
  const same = async () => last === (last = (await page.locator(".map").screenshot()).toString("base64"));
  await expect.poll(same, { intervals: [1_500] }).toBe(true);
}

test("the shortest line in a city, and a tap at the till", async ({ page, context, watch, node }) => {
  expect(process.env.MAP, "MAP must name a PMTiles file of Monaco").toBeTruthy();
  watch.forgive(/GPU stall/); // screenshots cause it
  const api = await node("--map", process.env.MAP!);
  await api.load(shops.map(([name, street, lat, lng], i) =>
    ({ id: `s${i}`, name, address: { street }, lat, lng, hours: "24/7", service_s: i ? 90 : 120 })));
  const report = () => Promise.all(shops.map((shop, i) => api.report(`s${i}`, shop[4])));
  await report();
  await open(page, watch, `${api.url}/#people/43.7349,7.4211?near=Port+Hercule`);
  await drawn(page);
  await report();
  await drawn(page);
  await page.screenshot({ path: `${images}/console-people.png` });

  const till = await context.newPage();
  await till.setViewportSize({ width: 340, height: 640 });
  await till.goto(api.url + (await newCode(api, "s0")).path);
  await page.setViewportSize({ width: 860, height: 640 });
  await page.reload();
  await drawn(page);
  await report();
  await settled(till, 1);
  const film = new Film([till, page]);
  await film.shoot(1_500);
  for (const length of [2, 3, 4]) {
    await button(till, "One more").hover();
    await till.mouse.down();
    await film.shoot(250);
    await till.mouse.up();
    await settled(till, length);
    await expect(page.locator('.pin[aria-label*="Mistral"] b')).toHaveText(`${2 * length} min`);
    await film.shoot(length === 4 ? 2_500 : 1_200);
  }
  writeFileSync(`${images}/till-to-map.gif`, film.gif());
});

test("the regions", async ({ page, watch }) => {
  const planet = await startPlanet("--simulate", "--simulate-rate=500");
  try {
    watch.allow(...planet.hosts);
    await open(page, watch, `${planet.url}/#regions`);
    await page.locator(".signin input").fill(planet.key);
    await page.getByRole("button", { name: "Continue as operator" }).click();
    await expect(page.locator(".region-verbs")).toHaveCount(3);
    await expect(page.locator(".meter.good")).toBeVisible();
    for (const id of ["us-east", "eu-west", "ap-southeast"]) {
      await expect(page.locator(".region-pin", { hasText: id })).toBeInViewport({ ratio: 1 });
    }
    await expect(page.locator(".maplibregl-canvas")).toBeVisible();
    await expect(page.locator(".connection"), "on a busy machine the page may leave its region").toHaveClass(/online/);
    await page.screenshot({ path: `${images}/console-regions.png` });
  } finally {
    watch.forgive(/ERR_CONNECTION|WebSocket connection|GPU stall/);
    await planet.end();
  }
});
