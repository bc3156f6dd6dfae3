// Draws the scene on the plain canvas, except for streets.
import type { Position } from "geojson";
import { copies, interpolate, metresPerPixel, onScreen, project, scale, toPoint, toX, toY } from "./camera";
import type { Camera, Point } from "./camera";
import { palettes, themeColour, unknownWait, waitColour } from "./colours";
import { arrowhead, bow, circle } from "./geo";
import type { Cluster } from "./grid";
import { countryNames, type Land } from "./land";
import { overlap, type Rect } from "./spread";
import { clusterRadius, storeRadius, type Scene } from "./surface";
import { closed, usual } from "./world";

export interface Sheet {
  ctx: CanvasRenderingContext2D;
  camera: Camera;
  scene: Scene;
}

export const font = (pixels: number): string => `${Math.round(pixels)}px system-ui, sans-serif`;

/** Draws text with a halo and adds its rectangle to `taken`. It returns false if the text would cover one there. */
export function write({ ctx, scene }: Sheet, taken: Rect[], text: string, at: Point, ink: string, angle = 0): boolean {
  const length = ctx.measureText(text).width;
  const [width, height] = [Math.abs(Math.cos(angle)) * length + 18, Math.abs(Math.sin(angle)) * length + 18];
  const rect = { x: at.x - width / 2, y: at.y - height / 2, width, height };
  if (taken.some((other) => overlap(rect, other) > 0)) return false;
  taken.push(rect);
  ctx.save();
  ctx.translate(at.x, at.y);
  ctx.rotate(angle);
  Object.assign(ctx, { lineWidth: 3, strokeStyle: palettes[scene.theme].halo, fillStyle: ink });
  ctx.strokeText(text, 0, 0);
  ctx.fillText(text, 0, 0);
  ctx.restore();
  return true;
}

export function trace(lines: Point[][], path = new Path2D()): Path2D {
  for (const line of lines) line.forEach(({ x, y }, i) => (i === 0 ? path.moveTo(x, y) : path.lineTo(x, y)));
  return path;
}

const points = (line: Position[]): Point[] => line.map(([lng, lat]) => ({ x: toX(lng), y: toY(lat) }));
const traced = new WeakMap<Land, { countries: Path2D[]; borders: Path2D }>();

function paths(land: Land) {
  if (!traced.has(land)) {
    const countries = land.countries.features.map(({ geometry: g }) =>
      trace((g.type === "Polygon" ? g.coordinates : g.coordinates.flat()).map(points)));
    traced.set(land, { countries, borders: trace(land.borders.geometry.coordinates.map(points)) });
  }
  return traced.get(land)!;
}

export function paintLand({ ctx, camera, scene }: Sheet): void {
  const c = palettes[scene.theme];
  // At high zoom, the coarse outline would put harbour towns in the sea. So all is land until the real coast loads.
  const near = camera.zoom > 7;
  const land = camera.zoom < 3 ? scene.outline : (scene.land ?? (near ? null : scene.outline));
  ctx.fillStyle = near && !land ? c.land : c.sea;
  ctx.fillRect(0, 0, camera.width, camera.height);
  if (!land) return;
  const s = scale(camera.zoom);
  for (const copy of copies(camera)) {
    const corner = project(camera, { x: 0, y: 0 }, copy);
    ctx.save();
    ctx.transform(s, 0, 0, s, corner.x, corner.y);
    Object.assign(ctx, { fillStyle: c.land, strokeStyle: c.border, lineWidth: 1 / s });
    paths(land).countries.forEach((country) => ctx.fill(country));
    ctx.stroke(paths(land).borders);
    ctx.restore();
  }
}

/** Labels the largest countries that fit, or the largest cities at a higher zoom. */
export function paintNames(sheet: Sheet): void {
  const { ctx, camera, scene } = sheet;
  const c = palettes[scene.theme];
  const taken: Rect[] = [];
  ctx.font = font(12);
  if (camera.zoom < 3.5) {
    for (const country of countryNames(scene.outline, scene.language)) {
      const fits = (Math.sqrt(country.size) / 360) * scale(camera.zoom) > ctx.measureText(country.name).width / 2 + 6;
      if (fits) write(sheet, taken, country.name, project(camera, toPoint(country)), c.label);
    }
    return;
  }
  const least = camera.zoom >= 6.5 ? 0 : camera.zoom < 5 ? 2000 : 500;
  for (const city of scene.cities) {
    if (city.size < least || taken.length === 40) break;
    const { x, y } = project(camera, toPoint(city));
    if (onScreen(camera, { x, y })) write(sheet, taken, city.name, { x, y: y + 16 }, c.city);
  }
}

function stroke({ ctx, camera }: Sheet, line: Position[], colour: string, width: number, dashes: number[] = []) {
  const copy = Math.round(camera.x - toX(line[0][0]));
  Object.assign(ctx, { strokeStyle: colour, lineWidth: width });
  ctx.setLineDash(dashes);
  ctx.stroke(trace([points(line).map((p) => project(camera, p, copy))]));
  ctx.setLineDash([]);
}

export function paintRings(sheet: Sheet): void {
  const c = palettes[sheet.scene.theme];
  const taken: Rect[] = [];
  sheet.ctx.font = font(11);
  for (const ring of sheet.scene.rings) {
    const radius = ring.metres / metresPerPixel(sheet.camera);
    if (radius < 20 || radius > 5000) continue;
    const line = circle(ring, ring.metres);
    stroke(sheet, line, c.label, 1, [3, 4]);
    write(sheet, taken, ring.label, project(sheet.camera, points(line)[0]), c.city);
  }
}

export function paintLines(sheet: Sheet): void {
  for (const l of sheet.scene.lines) {
    const [line, colour] = [bow(l.from, l.to), themeColour(l.colour)];
    stroke(sheet, line, colour, l.width, l.dashed ? [6, 5] : []);
    if (l.arrow) arrowhead(line).forEach((wing) => stroke(sheet, wing, colour, l.width));
  }
}

/** A cluster or a single store, in pixels. */
interface Dot extends Point {
  radius: number;
  cluster: Cluster;
}

export function dotsInView(camera: Camera, clusters: Cluster[]): Dot[] {
  const dots: Dot[] = [];
  const single = interpolate(storeRadius, camera.zoom);
  for (const copy of copies(camera)) {
    for (const cluster of clusters) {
      const at = project(camera, cluster, copy);
      if (!onScreen(camera, at, 44)) continue;
      const radius = cluster.count === 1 ? single : interpolate(clusterRadius, Math.log10(cluster.count));
      dots.push({ ...at, radius, cluster });
    }
  }
  return dots;
}

const compact = new Intl.NumberFormat("en", { notation: "compact" });

export function paintStores({ ctx, scene }: Sheet, dots: Dot[]): void {
  const c = palettes[scene.theme];
  for (const { x, y, radius, cluster } of dots) {
    const newer = cluster.count === 1 ? scene.shades.get(scene.stores.ids[cluster.members[0]]) : undefined;
    const shade = newer ?? cluster.shade;
    ctx.globalAlpha = shade === closed ? 0.45 : 0.92;
    ctx.fillStyle = shade === usual ? c.ring : waitColour(shade < 0 ? null : shade);
    ctx.strokeStyle = shade === usual ? unknownWait : c.ring;
    ctx.lineWidth = 2;
    ctx.beginPath();
    ctx.arc(x, y, radius + 1, 0, 2 * Math.PI);
    ctx.fill();
    ctx.stroke();
    ctx.globalAlpha = 1;
    if (cluster.count === 1) continue;
    ctx.fillStyle = c.clusterInk;
    ctx.font = font(10 + 1.2 * Math.log10(cluster.count));
    ctx.fillText(compact.format(cluster.count).replace("K", "k"), x, y);
  }
}
