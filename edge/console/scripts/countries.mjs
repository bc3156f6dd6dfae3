// Writes src/map/countries.json: the countries of Natural Earth (1:10m). The outline is fine near the cities of
// src/map/cities.json, where people zoom in, and coarse elsewhere. It is run by hand; see README.md.
import { readFileSync, writeFileSync } from "node:fs";
import { quantize } from "topojson-client";
import {
  filter, filterAttachedWeight, presimplify, simplify, sphericalRingArea, sphericalTriangleArea,
} from "topojson-simplify";

const read = (path) => JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8"));
const steradians = (km2) => km2 / 6371 ** 2;
const near = 0.5; // degrees of latitude
const [fine, coarse, island] = [0.5, 40, 8].map(steradians); // the least area of a bend or island that is kept

/** Tenths of a degree that are near a city. */
const cells = new Set();
const cell = (lat, lng) => `${Math.round(lat * 10)},${Math.round(lng * 10)}`;
for (const [, lat, lng] of read("../src/map/cities.json")) {
  const wide = near / Math.cos((lat * Math.PI) / 180);
  for (let y = -1; y <= 1; y += 0.2) {
    for (let x = -1; x <= 1; x += 0.1) if (x * x + y * y <= 1) cells.add(cell(lat + y * near, lng + x * wide));
  }
}

const world = presimplify(read("../node_modules/world-atlas/countries-10m.json"), sphericalTriangleArea);
world.arcs = world.arcs.map(
  (arc) => arc.map(([lng, lat, weight]) => [lng, lat, cells.has(cell(lat, lng)) ? (weight * coarse) / fine : weight]),
);
delete world.objects.land;
const simple = simplify(world, coarse);
const out = quantize(filter(simple, filterAttachedWeight(simple, island, sphericalRingArea)), 1e5);
out.objects.countries.geometries = out.objects.countries.geometries.map(
  ({ type, arcs, properties: { name } }) => ({ type, arcs, properties: { name } }),
);
writeFileSync(new URL("../src/map/countries.json", import.meta.url), JSON.stringify(out) + "\n");
console.log(out.objects.countries.geometries.length, "countries,", out.arcs.flat().length, "points");
