// The list for a place. It is polled, updated by live messages, and marked when it is stale.
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { lineOfQueue, lineOfStore, type Line } from "../../api/line";
import { useLive } from "../../api/live";
import { isCut, useConnection, usePoll } from "../../api/service";
import type { NearbyStore } from "../../api/types";
import type { At } from "./address";
import { find, ranked, type Near } from "./ranking";
import { forget, save, saved } from "./saved";
import { onArrival } from "./travel";

/** Seconds between checks for better stores. */
const every = 15;
/** Milliseconds after which a list is stale, whatever the connection says. */
const freshFor = 90_000;

export interface Nearest {
  /** null: not known yet */
  stores: Near[] | null;
  /** The key of the query that gave the stores. It is empty while they are left from another order or filter. */
  answers: string;
  /** Set if the stores are stale: the time of their data. */
  asOf: number | null;
  error: Error | null;
}

const placeOf = (at: At): string => `${at.place?.lat},${at.place?.lng}`;
const question = (at: At): string => [placeOf(at), at.order, at.by, at.closed, at.more].join();

/** A live message overrides a response if it has a newer report, or the usual wait of a store without reports. */
function newest(s: NearbyStore, heard: Line | undefined): Line {
  const line = lineOfStore(s);
  if (!heard) return line;
  const newer = heard.report && Date.parse(heard.report.at) > (line.report ? Date.parse(line.report.at) : 0);
  return newer || (!line.report && !heard.report && line.open !== false) ? heard : line;
}

export function useNearest(at: At): Nearest {
  const connection = useConnection();
  const [last, setLast] = useState(saved);
  const heard = useRef(new Map<string, Line>());
  const { value, error } = usePoll(at.place && question(at), every, async () => {
    const { stores, lag_s } = await find(at);
    return { stores, asOf: Date.now() - lag_s * 1000 };
  });
  useLayoutEffect(() => {
    if (!value) return;
    const { stores, asOf } = value;
    for (const id of heard.current.keys()) if (!stores.some((s) => s.id === id)) heard.current.delete(id);
    setLast({ at, asOf, stores: stores.map((s) => ({ ...s, line: newest(s, heard.current.get(s.id)) })) });
  }, [value]);

  const locked = connection.state === "locked";
  useLayoutEffect(() => {
    if (locked) {
      forget();
      setLast(null);
    } else if (last) save(last);
  }, [last, locked]);

  const known = last && placeOf(last.at) === placeOf(at) ? last : null;
  useLive(known?.stores.map((s) => s.id).sort() ?? [], (q) => {
    const tell = (s: Near): Near => {
      const line = lineOfQueue(q, s.line);
      heard.current.set(s.id, line);
      return { ...s, line };
    };
    setLast((old) => old && { ...old, stores: old.stores.map((s) => (s.id === q.id ? tell(s) : s)) });
  });

  const aged = useHasPassed((known?.asOf ?? 0) + freshFor);
  const stale = aged || error !== null || isCut(connection);
  const stores = useMemo(() => {
    const lines = known?.stores.map((s) => ({ ...s, line: onArrival({ ...s.line, stale }, s.distance_m, at.by) }));
    return lines ? ranked(lines, at) : null;
  }, [known, stale, question(at)]);
  const answers = known && question(known.at) === question(at) ? question(at) : "";
  return { stores, answers, asOf: known && stale ? known.asOf : null, error };
}

/** Whether a time has passed. It checks again when a phone wakes up, because timers stop during sleep. */
function useHasPassed(time: number): boolean {
  const [, setNow] = useState(0);
  useEffect(() => {
    const look = () => setNow(Date.now());
    const timer = setTimeout(look, Math.max(0, time - Date.now()) + 100);
    addEventListener("visibilitychange", look);
    return () => {
      clearTimeout(timer);
      removeEventListener("visibilitychange", look);
    };
  }, [time]);
  return Date.now() > time;
}
