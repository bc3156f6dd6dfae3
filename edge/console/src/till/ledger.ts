// What a device remembers of one shop's till, and the rules that change it. No I/O and no clock in here.

/** The answer of /v1/stores/{id}/till. */
export interface Answer {
  name: string;
  length: number | null;
  updated_at: string | null;
  closed_until?: string;
  closed: boolean;
  now: string;
  skipped: number;
}

/** What a button does. closeFor is in milliseconds from the tap; 0 opens the shop again. */
export type Change = { delta: number } | { length: number | null } | { closeFor: number | "today" };

export interface Tap {
  change: Change;
  /** The device's clock at the tap. */
  clock: number;
  /** Ledger.offset at the tap. */
  offset: number;
  /** The newest time of the service that the till had seen. The tap came after it. */
  after: number;
}

/** Taps that may have reached the service. Retries send the same id and the same body. */
export interface Batch {
  id: string;
  body: string;
  taps: Tap[];
}

/** The line as the till shows it. Times are on the service's clock; 0 means none. */
export interface Line {
  length: number | null;
  reportedAt: number;
  closedUntil: number;
}

export interface Ledger {
  store: string;
  /** The codes scanned, in the order in which they are tried. */
  keys: string[];
  /** Grows when a code is scanned. The page opens with the shop that has the greatest. */
  rank: number;
  /** The base URLs of all regions. */
  regions: string[];
  /** The newest answer. It includes no tap of batch or waiting. */
  answer?: Answer;
  token: string;
  /** The service's clock minus the device's, in milliseconds. */
  offset: number;
  batch?: Batch;
  /** Taps that have never left the device, oldest first. */
  waiting: Tap[];
  /** Counts the accepted responses, so that a slow response in one tab cannot replace a newer one from another. */
  turn: number;
  /** The time given to the last tap of the last batch. */
  dated: number;
  /** A request has failed since the till last had everything sent. */
  offline: boolean;
  /** Taps that the service skipped. They are counted until somebody has read the notice. */
  skipped: number;
  last?: { tap: Tap; before: Line; after: Line };
  /** The report for which "Still 5?" was dismissed. */
  dismissed?: number;
}

const minute = 60_000;
export const pause = 15 * minute;
const quietAfter = 10 * minute;
/** Undo does not bring back a report older than this, because it would pass for a new one. */
const staleAfter = 120 * minute;
/** Two readings of the service's clock may differ by this much. The service accepts times up to 5 s ahead. */
const slack = 4_000;
const maxWaiting = 10_000;
const maxBatch = 500;
const maxKeys = 5;

export function newLedger(store: string): Ledger {
  const counters = { rank: 0, offset: 0, turn: 0, dated: 0, skipped: 0 };
  return { store, keys: [], regions: [], token: "", waiting: [], offline: false, ...counters };
}

const time = (text?: string | null) => (text ? Date.parse(text) : 0);

export const unsent = (l: Ledger): Tap[] => [...(l.batch?.taps ?? []), ...l.waiting];

export function preferKey(l: Ledger, key: string): void {
  l.keys = [...new Set([key, ...l.keys])].slice(0, maxKeys);
}

/** The newest answer, plus the taps that it does not include. */
export function shown(l: Ledger, clock: number): Line {
  const a = l.answer;
  const line = { length: a?.length ?? null, reportedAt: time(a?.updated_at), closedUntil: time(a?.closed_until) };
  for (const { change, ...tap } of unsent(l)) {
    const at = tap.clock + tap.offset;
    if ("closeFor" in change) {
      line.closedUntil = change.closeFor === "today" ? new Date(at).setHours(24, 0, 0, 0) : at + change.closeFor;
    } else {
      line.length = "delta" in change ? Math.max(0, (line.length ?? 0) + change.delta) : change.length;
      line.reportedAt = at;
    }
  }
  if (line.closedUntil <= clock + l.offset + slack) line.closedUntil = 0;
  return line;
}

/** Records a tap. It throws if too many are waiting. */
export function record(l: Ledger, change: Change, clock: number): void {
  if (l.waiting.length >= maxWaiting) throw new RangeError(`${maxWaiting} taps are waiting`);
  const before = shown(l, clock);
  if ("delta" in change && change.delta < 0 && before.length === 0) change = { delta: 0 };
  const tap = { change, clock, offset: l.offset, after: Math.max(time(l.answer?.now), time(l.answer?.updated_at)) };
  l.waiting.push(tap);
  l.last = { tap, before, after: shown(l, clock) };
}

/** The last change can be undone while its result stands. Later, undo would overwrite another till's work. */
export function canUndo(l: Ledger, clock: number): boolean {
  if (!l.last) return false;
  const { tap, after } = l.last;
  const line = shown(l, clock);
  if ("closeFor" in tap.change) return Boolean(line.closedUntil) === Boolean(after.closedUntil);
  return line.length === after.length;
}

/** Forgets the last tap if it never left the device, and else records its opposite. */
export function undo(l: Ledger, clock: number): void {
  if (!l.last || !canUndo(l, clock)) return;
  if (!l.waiting.pop()) record(l, opposite(l.last.tap.change, l.last.before, clock + l.offset), clock);
  l.last = undefined;
}

function opposite(change: Change, before: Line, now: number): Change {
  if ("closeFor" in change) return { closeFor: Math.max(0, before.closedUntil - now) };
  if (before.length === null || now - before.reportedAt > staleAfter) return { length: null };
  return "delta" in change ? { delta: -change.delta } : { length: before.length };
}

/** Whether to ask "Still 5?". */
export function quiet(l: Ledger, clock: number): boolean {
  const { length, reportedAt, closedUntil } = shown(l, clock);
  if (length === null || closedUntil || afterHours(l)) return false;
  return clock + l.offset - reportedAt >= quietAfter && Math.abs((l.dismissed ?? 0) - reportedAt) > slack;
}

export const afterHours = (l: Ledger): boolean => Boolean(l.answer?.closed && !l.answer.closed_until);

/** Makes a batch of the waiting taps, unless one is under way. The offset must be current: times are final now. */
export function seal(l: Ledger, id: string, clock: number): void {
  if (l.batch || l.waiting.length === 0) return;
  const taps = l.waiting.splice(0, maxBatch);
  const iso = (at: number) => new Date(at).toISOString();
  const reports = taps.map((tap) => {
    const { change } = tap;
    const at = (l.dated = date(tap, l, clock + l.offset));
    if (!("closeFor" in change)) return { ...change, observed_at: iso(at) };
    return { closed_until: change.closeFor === "today" ? "today" : iso(at + change.closeFor), observed_at: iso(at) };
  });
  l.batch = { id, taps, body: JSON.stringify({ taps: reports, offline: l.offline }) };
}

/**
 * The time of a tap on the service's clock. The device's clock may have been set before or after the tap, so either
 * the old or the new offset is right. The oldest time that is possible wins: an old tap must not pass for a new one.
 */
function date(tap: Tap, l: Ledger, now: number): number {
  const earliest = Math.min(Math.max(tap.after, l.dated) + 1, now + slack);
  const times = [tap.clock + tap.offset, tap.clock + l.offset];
  const possible = times.filter((at) => at >= earliest - slack && at <= now + slack);
  return possible.length > 0 ? Math.max(earliest, Math.min(...possible)) : earliest;
}

/** Applies the response to a request built from `asked`. It returns false if another tab has moved on since. */
export function settle(l: Ledger, asked: Ledger, answer: Answer, token: string, clock: number): boolean {
  if (l.turn !== asked.turn || l.batch?.id !== asked.batch?.id) return false;
  l.turn++;
  l.answer = answer;
  l.token = token;
  l.offset = time(answer.now) - clock; // errs towards the past, so no tap is dated in the future
  l.batch = undefined;
  l.skipped += answer.skipped;
  if (l.waiting.length === 0) {
    l.offline = false;
    if (answer.skipped > 0) l.last = undefined;
  }
  return true;
}
