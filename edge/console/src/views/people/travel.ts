// Travel times. The page knows no routes, so it estimates from the straight line and rounds coarsely.
import type { Line } from "../../api/line";
import type { Place } from "../../api/types";
import type { Voice } from "../../languages/voice";

export const modes = ["walk", "cycle", "drive"] as const;
export type Mode = (typeof modes)[number];

/**
 * speed: metres of straight line a second in a town, where streets are about 30 % longer.
 * parking: seconds. reach: metres that one goes for a shorter line, about 20 minutes.
 */
export const travel: Record<Mode, { speed: number; parking: number; reach: number }> = {
  walk: { speed: 1.05, parking: 0, reach: 1_250 },
  cycle: { speed: 3.2, parking: 60, reach: 3_500 },
  drive: { speed: 5.5, parking: 300, reach: 5_000 },
};

/** Metres beyond which a store is not near, and gets no travel time. */
export const horizon = 50_000;

/** A car leaves the town after so many metres, and goes on at this speed. */
const openRoad = { after: 8_000, speed: 14 };

export function wayTime(metres: number, by: Mode): number {
  const outside = by === "drive" ? Math.max(0, metres - openRoad.after) : 0;
  return travel[by].parking + (metres - outside) / travel[by].speed + outside / openRoad.speed;
}

/** Rounds seconds to 2 minutes, to steps of 5 minutes, and above an hour to half hours. */
export function roughly(seconds: number): number {
  const step = seconds < 3_600 ? 300 : 1_800;
  return Math.max(120, Math.round(seconds / step) * step);
}

/** The distance and the time by each mode. A long trip also shows the time by car. A trip of hours shows only that. */
export function way(v: Voice, metres: number, ...wanted: Mode[]): string[] {
  if (metres < 2) return []; // the place came from this store's address, so the distance is unknown
  const told = new Set(wanted.filter((by) => wayTime(metres, by) < 7_200));
  if (wayTime(metres, wanted[0]) > 1_800) told.add("drive");
  const time = (by: Mode) => v.say(`way.${by}_time`, { time: v.duration(roughly(wayTime(metres, by))) });
  return [v.distance(metres), ...(metres > horizon ? [] : [...told].map(time))];
}

/** The line for somebody who has yet to get there: the store may close meanwhile. */
export function onArrival(line: Line, metres: number, by: Mode): Line {
  if (!line.wait || !line.closesAt || line.stale || metres > horizon) return line;
  const late = Date.parse(line.closesAt) < Date.now() + (wayTime(metres, by) + line.wait.s) * 1000;
  return late ? { ...line, wait: { ...line.wait, closesFirst: true } } : line;
}

export function metresBetween(a: Place, b: Place): number {
  const rad = Math.PI / 180;
  const haversine = (degrees: number) => Math.sin((degrees * rad) / 2) ** 2;
  const h = haversine(b.lat - a.lat) + Math.cos(a.lat * rad) * Math.cos(b.lat * rad) * haversine(b.lng - a.lng);
  return 2 * 6_371_008.8 * Math.asin(Math.min(1, Math.sqrt(h)));
}
