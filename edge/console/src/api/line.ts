// The state of a store's line, from any response or live message.
import type { Opening, Queue, Reported } from "/shortline.js";
import type { NearbyStore } from "./types";

export interface Line {
  /** null: not known */
  open: boolean | null;
  /** In the store's zone; null if unknown. */
  opensAt: string | null;
  closesAt: string | null;
  /** The last report, of any age. It is null if there is none or it was withdrawn. */
  report: { at: string; length: number; waitS?: number } | null;
  /** What to expect now. It is null if there is no estimate or the store is closed. */
  wait: { s: number; low: number; high: number; usual: boolean; old: boolean; closesFirst: boolean } | null;
  /** The page has lost its connection, so this is the last known state. */
  stale?: boolean;
}

/** Nodes of older releases send no basis. Their reports count for this many milliseconds. */
const freshFor = 3_600_000;

interface Told {
  wait_s: number | null;
  wait_low_s?: number | null;
  wait_high_s: number | null;
  basis?: "report" | "report_and_usual" | "usual" | null;
  closes_first?: boolean;
  updated_at: string | null;
}

function waitOf(q: Told, open: boolean | null): Line["wait"] {
  const basis = q.basis === undefined && q.updated_at && Date.now() - Date.parse(q.updated_at) < freshFor
    ? "report"
    : q.basis;
  if (open === false || q.wait_s === null || !basis) return null;
  return {
    s: q.wait_s,
    low: q.wait_low_s ?? q.wait_s,
    high: q.wait_high_s ?? q.wait_s,
    usual: basis === "usual",
    old: basis !== "report",
    closesFirst: q.closes_first ?? false,
  };
}

export function lineOfStore(s: NearbyStore): Line {
  const last = s.queue ?? s.last_report ?? null;
  return {
    open: s.open,
    opensAt: s.opens_at ?? null,
    closesAt: s.closes_at ?? null,
    report: last && { at: last.updated_at, length: last.length, waitS: last.reported_wait_s },
    wait: s.queue && waitOf(s.queue, s.open),
  };
}

/** Reads the line from a live message or GET /v1/stores/{id}/queue. Missing opening fields are taken from `before`. */
export function lineOfQueue(
  q: Queue & Opening & Partial<Reported>, before?: Pick<Line, "open" | "opensAt" | "closesAt"> | null,
): Line {
  const told = q.open !== undefined;
  const open = told ? q.open! : (before?.open ?? null);
  return {
    open,
    opensAt: (told ? q.opens_at : before?.opensAt) ?? null,
    closesAt: (told ? q.closes_at : before?.closesAt) ?? null,
    report: q.updated_at === null || q.length === null
      ? null
      : { at: q.updated_at, length: q.length, waitS: q.reported_wait_s },
    wait: waitOf(q, open),
  };
}

/** The wait to show in colour. It must come from a report, at a store that stays open long enough. */
export const reportedWait = (l: Line): number | null =>
  l.wait && !l.stale && !l.wait.usual && !l.wait.closesFirst ? l.wait.s : null;
