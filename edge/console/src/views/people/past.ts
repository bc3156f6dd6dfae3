// A store's usual week and its forecast.
import { readAside, usePoll, type Polled } from "../../api/service";
import type { Forecast, Stats } from "../../api/types";

export const storePath = (id: string): string => `/v1/stores/${encodeURIComponent(id)}`;

export interface Past {
  stats: Stats;
  forecast: Forecast;
}

/** Seconds between two reads. */
const every = 60;
const mostKept = 50;

/** Recent answers, so that going back and forth draws at once and reads nothing. */
const kept = new Map<string, Past & { at: number }>();

async function load(id: string): Promise<Past> {
  const old = kept.get(id);
  if (old && Date.now() - old.at < (every - 1) * 1000) return old;
  const [stats, forecast] = await Promise.all([
    readAside<Stats>(`${storePath(id)}/stats`),
    readAside<Forecast>(`${storePath(id)}/forecast?hours=24`),
  ]);
  if (kept.size >= mostKept) kept.clear();
  kept.set(id, { stats, forecast, at: Date.now() });
  return { stats, forecast };
}

export function usePast(id: string | null): Polled<Past> {
  const polled = usePoll(id, every, load);
  return { ...polled, value: polled.value ?? kept.get(id ?? "") ?? null };
}

export const days = ["Mo", "Tu", "We", "Th", "Fr", "Sa", "Su"] as const;

const clocks = new Map<string, Intl.DateTimeFormat>();

/** The day of the week (0: Monday) and the hours since midnight on a zone's clock. */
export function localTime(at: number, timeZone: string): { day: number; hour: number } {
  const options = { timeZone, weekday: "short", hour: "2-digit", minute: "2-digit", hourCycle: "h23" } as const;
  if (!clocks.has(timeZone)) clocks.set(timeZone, new Intl.DateTimeFormat("en", options));
  const part = Object.fromEntries(clocks.get(timeZone)!.formatToParts(at).map((p) => [p.type, p.value]));
  return { day: days.findIndex((d) => part.weekday.startsWith(d)), hour: Number(part.hour) + Number(part.minute) / 60 };
}
