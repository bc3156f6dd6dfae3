// Writes src/map/outline.json: a coarse copy of countries.json that loads first, with each country's ISO code.
// It is run by hand; see README.md.
import { readFileSync, writeFileSync } from "node:fs";
import countries from "i18n-iso-countries";
import { quantize } from "topojson-client";
import { filter, filterAttachedWeight, presimplify, simplify } from "topojson-simplify";

const read = (path) => JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8"));
const [bend, island] = [0.25, 0.5]; // square degrees that each must cover to stay

const atlas = read("../node_modules/world-atlas/countries-10m.json").objects.countries.geometries;
const codes = new Map(atlas.map(({ id, properties }) => [properties.name, id && countries.numericToAlpha2(id)]));
const simple = simplify(presimplify(read("../src/map/countries.json")), bend);

// Every country keeps at least its first island, for its label.
const firstRings = new Set(
  simple.objects.countries.geometries.map((g) => (g.type === "Polygon" ? g.arcs : g.arcs[0])[0]),
);
const large = filterAttachedWeight(simple, island);
const out = quantize(filter(simple, (ring, interior) => firstRings.has(ring) || large(ring, interior)), 4000);
for (const { properties } of out.objects.countries.geometries) properties.code = codes.get(properties.name);
writeFileSync(new URL("../src/map/outline.json", import.meta.url), JSON.stringify(out) + "\n");
console.log(out.objects.countries.geometries.length, "countries,", out.arcs.flat().length, "points");
