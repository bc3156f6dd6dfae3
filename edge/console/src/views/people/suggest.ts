// What a typed text may mean: a city, a place in the stores' addresses, or a store.
import { useEffect, useMemo, useState } from "preact/hooks";
import { readAside } from "../../api/service";
import type { NearbyStore, Place } from "../../api/types";
import { useVoice, type Voice } from "../../languages/voice";
import { findCities, fold, loadCities, type City } from "./cities";
import { horizon, metresBetween } from "./travel";

export interface Suggestion extends Place {
  name: string;
  detail: string;
  /** The whole name was typed. */
  exact: boolean;
  /** Absent for a place. */
  store?: string;
}

type Hit = Pick<NearbyStore, "id" | "name" | "address" | "lat" | "lng">;

/** Milliseconds without typing before the node is asked. */
const pause = 150;
const mostHits = 20;

const joined = (...parts: (string | null | undefined)[]): string => parts.filter(Boolean).join(", ");

export function useSuggestions(text: string, near: Place | null) {
  const v = useVoice();
  const [cities, setCities] = useState<City[] | null>(null);
  const [found, setFound] = useState({ text: "", hits: [] as Hit[], failed: false });
  useEffect(() => {
    if (!fold(text)) return setFound({ text, hits: [], failed: false });
    let over = false;
    void loadCities().then(setCities);
    const ask = async () => {
      const hits = await findStores(text, near).catch(() => null);
      if (!over) setFound({ text, hits: hits ?? [], failed: !hits });
    };
    const timer = setTimeout(ask, pause);
    return () => {
      over = true;
      clearTimeout(timer);
    };
  }, [text]);
  const list = useMemo(() => suggest(v, text, near, cities ?? [], found.hits), [text, cities, found, v]);
  const needsCities = !cities && !/\d/.test(text); // a postcode does not wait for them
  return { list, busy: fold(text) !== "" && (found.text !== text || needsCities), failed: found.failed };
}

async function findStores(text: string, near: Place | null): Promise<Hit[]> {
  const ask = async (q: string, limit: number) => {
    const query = new URLSearchParams({ q, limit: String(limit) });
    if (near) for (const axis of ["lat", "lng"] as const) query.set(axis, near[axis].toFixed(3));
    return (await readAside<{ stores: Hit[] }>(`/v1/search?${query}`)).stores;
  };
  // "Aspen, CO": the node searches no states or countries.
  const [, town, code] = /^(.*\p{L})[, ]+([a-z]{2})$/iu.exec(text) ?? [];
  const [hits, more] = await Promise.all([ask(text, mostHits), town ? ask(town, 100) : []]);
  const there = more.filter(({ address: a }) =>
    fold(a?.city ?? "") === fold(town) && [a?.state, a?.country].includes(code.toUpperCase()));
  return there.length > 0 ? there : hits;
}

/** Whole names come first. Among equals, places with stores come before stores, and those before other cities. */
function suggest(v: Voice, text: string, near: Place | null, all: City[], hits: Hit[]): Suggestion[] {
  if (!fold(text)) return [];
  const cities = findCities(all, text, v.locale).slice(0, 3);
  const served = cities.filter((c) => hits.length >= mostHits || hits.some((h) => metresBetween(c, h) < horizon));
  const isCity = (p: Suggestion) => cities.some((c) => isSame(c, p) || (c.exact && isSame({ ...c, name: text }, p)));
  const stores = hits.slice(0, 5).map(({ id, name, address, lat, lng }) => ({
    lat,
    lng,
    store: id,
    name: name ?? id,
    detail: joined(address?.street, address?.city, near && v.distance(metresBetween(near, { lat, lng }))),
    exact: fold(name ?? id) === fold(text),
  }));
  const places = addresses(text, hits).filter((p) => !isCity(p)).sort(exactFirst).slice(0, 3);
  return [...new Set([...served, ...places, ...stores, ...cities])].sort(exactFirst);
}

const exactFirst = (a: Suggestion, b: Suggestion) => Number(b.exact) - Number(a.exact);
const isSame = (a: Suggestion, b: Suggestion) => fold(a.name) === fold(b.name) && metresBetween(a, b) < horizon;

/** The towns, postcodes and streets that the text names, each in the middle of its stores. */
function addresses(text: string, hits: Hit[]): Suggestion[] {
  const typed = fold(text).split(" ");
  const groups: Suggestion[][] = [];
  for (const { address, lat, lng } of hits) {
    const { city = "", postcode, street, state, country } = address ?? {};
    const road = street?.replace(/^\d[\d/-]*[a-z]?,? /i, "").replace(/( \d[\d/-]*[a-z]?)?(,.*)?$/i, ""); // no number
    const has = (within: string, word: string) => ` ${fold(within)}`.includes(` ${word}`);
    const fits = (part = "") => has(part, typed[0]) && typed.every((w) => has(joined(part, city, state, country), w));
    const part = [city, postcode, road].find(fits);
    if (!part) continue;
    const name = part === city ? city : joined(part, city);
    const place = { lat, lng, name, detail: joined(state, country), exact: fold(part) === fold(text) };
    const group = groups.find(([first]) => isSame(first, place));
    if (group) group.push(place);
    else groups.push([place]);
  }
  const mean = (of: Place[], axis: keyof Place) => of.reduce((sum, p) => sum + p[axis], 0) / of.length;
  return groups.map((group) => ({ ...group[0], lat: mean(group, "lat"), lng: mean(group, "lng") }));
}
