// places FILE writes src/views/people/places.json, the cities that the search field knows. FILE is GeoNames' table
// cities500, as for cities.mjs. It is run by hand; see README.md.
import { readFileSync, writeFileSync } from "node:fs";

const plain = (name) => name.normalize("NFKD").replace(/[\u0300-\u036f]/g, "").toLowerCase();

/** Countries where the local or the English name often differs from the one in the table. */
const renamed = /AT|BE|CH|CZ|DE|DK|ES|FR|IT|NL|PL|PT|SE/;

/** The table does not say which language a name is of. So this goes by script: western Latin, and Japanese. */
function otherNames({ name, others, country, people }) {
  const large = people >= 1_000_000;
  const wanted = (other) =>
    /^[A-ZÀ-Þ][a-zß-ÿ][A-Za-zÀ-ÿ' -]{1,16}$/.test(other)
      ? renamed.test(country) || people >= (/CN|IN/.test(country) ? 10_000_000 : 1_000_000)
      : country === "JP" ? /^[\p{sc=Han}\p{sc=Hiragana}]+$/u.test(other) : large && /^[ァ-ー]+$/.test(other);
  const distinct = new Map(others.filter(wanted).map((other) => [plain(other), other]));
  distinct.delete(plain(name));
  return [...distinct.values()];
}

const places = readFileSync(process.argv[2], "utf8")
  .split("\n")
  .map((line) => line.split("\t"))
  .filter((r) => r[7] !== "PPLX" && (Number(r[14]) >= 100_000 || r[7] === "PPLC"))
  .sort((a, b) => b[14] - a[14] || a[0] - b[0])
  .map((r) => [
    r[8] === "US" ? `US-${r[10]}` : r[8],
    ...[r[4], r[5]].map((degrees) => Number(Number(degrees).toFixed(2))),
    r[1],
    ...otherNames({ name: r[1], others: r[3].split(","), country: r[8], people: Number(r[14]) }),
  ]);
const text = `[\n${places.map((p) => JSON.stringify(p)).join(",\n")}\n]\n`;
writeFileSync(new URL("../src/views/people/places.json", import.meta.url), text);
console.log(places.length, "places");
