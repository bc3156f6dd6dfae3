// Finds large cities by name. Their list is loaded when somebody begins to search.
import type { Place } from "../../api/types";
import url from "./places.json?url";

/** The words of a text, without case and accents. */
export const fold = (text: string): string =>
  text.normalize("NFKD").replace(/[\u0300-\u036f]/g, "").toLowerCase().replace(/ß/g, "ss").replace(/ł/g, "l")
    .replace(/ø/g, "o").replace(/ı/g, "i").replace(/[^\p{L}\p{M}\p{N}]+/gu, " ").trim();

export interface City extends Place {
  /** "DE", "US-OR" */
  area: string;
  /** The usual name, then others. */
  names: string[];
  folded: string[];
}

let loading: Promise<City[]> | null = null;

/** The cities, largest first. After a failure there are none, and the next call tries again. */
export function loadCities(): Promise<City[]> {
  return (loading ??= fetch(url)
    .then((response) => response.json() as Promise<[string, number, number, ...string[]][]>)
    .then((rows) => rows.map(([area, lat, lng, ...names]) => ({ area, lat, lng, names, folded: names.map(fold) })))
    .catch(() => {
      loading = null;
      return [];
    }));
}

/** Cities whose name begins with the text, the best first. The state or country may follow: "London, Canada". */
export function findCities(cities: City[], text: string, locale: string) {
  const typed = fold(text);
  const countries = new Intl.DisplayNames(locale, { type: "region" });
  const found = cities.flatMap(({ area, lat, lng, names, folded }) => {
    if (!typed || !folded.some((name) => name.startsWith(typed) || typed.startsWith(`${name} `))) return [];
    const [country, state = ""] = area.split("-");
    const within = [state, countries.of(country)!].filter(Boolean);
    const fits = (name: string) => [country, ...within].some((a) => `${name} ${fold(a)}`.startsWith(typed));
    const whole = folded.findIndex((name) => typed.startsWith(name) && fits(name));
    if (whole < 0 && !folded.some(fits)) return [];
    const rank = whole >= 0 ? 0 : fits(folded[0]) ? 1 : 2;
    const name = whole < 0 || fits(folded[0]) ? names[0] : asTyped(names[whole], text); // "München", but not "Pari"
    return { lat, lng, name, detail: within.join(", "), exact: whole >= 0, rank };
  });
  return found.sort((a, b) => a.rank - b.rank);
}

/** The list has one spelling for several languages: "Tokió" also stands for "Tokio". Only typed accents stay. */
const asTyped = (name: string, text: string): string =>
  text.toLowerCase().startsWith(name.toLowerCase()) ? name : name.normalize("NFD").replace(/[\u0300-\u036f]/g, "");
