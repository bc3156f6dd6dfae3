// One store: its line, the way there, and when it is quiet.
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import type { Opening, Queue, Reported } from "/shortline.js";
import { lineOfQueue, reportedWait, type Line } from "../../api/line";
import { useLive } from "../../api/live";
import { isCut, ShortlineProblem, useConnection, usePoll, type Polled } from "../../api/service";
import type { Address, Place, Store } from "../../api/types";
import { useVoice } from "../../languages/voice";
import { waitColour } from "../../map/colours";
import { likely, opening, words } from "../../ui/line";
import { Spinner } from "../../ui/parts";
import { leaveStore, visit, type At } from "./address";
import { Actions, Facts } from "./facts";
import { useFlash } from "./flash";
import type { Nearest } from "./nearest";
import { Outlook } from "./outlook";
import { storePath, usePast } from "./past";
import { metresBetween, onArrival, way } from "./travel";
import { Trouble } from "./trouble";
import { Week } from "./week";

export interface Shown extends Place, Pick<Store, "id" | "name" | "brand" | "hours" | "phone" | "tags"> {
  address?: Address | null;
  line: Line;
  /** Set if the line is stale: the time of its data. */
  asOf: number | null;
}

const isMissing = (e: Error | null): boolean => e instanceof ShortlineProblem && [400, 404, 422].includes(e.status);

/** The store that the address names. Its data from the list is used until it has loaded, and offline. */
export function useShown(at: At, { value: store, error }: Polled<Store>, nearest: Nearest): Shown | null {
  const stale = isCut(useConnection());
  const [told, setTold] = useState<{ queue: Queue & Opening; at: number } | null>(null);
  const polled = usePoll<Queue & Reported>(at.store && `${storePath(at.store)}/queue`, 30).value;
  useLayoutEffect(() => {
    const reported = (q: Queue) => Date.parse(q.updated_at ?? "");
    const overtaken = polled && told?.queue.id === polled.id && reported(told.queue) > reported(polled);
    if (!overtaken) setTold(polled && { queue: polled, at: Date.now() });
  }, [polled, at.store]);
  useLive(store ? [store.id] : [], (queue) => stale || setTold({ queue, at: Date.now() }));
  return useMemo(() => {
    if (isMissing(error)) return null;
    if (!store || told?.queue.id !== store.id) {
      const listed = nearest.stores?.find((s) => s.id === at.store);
      return listed ? { ...listed, name: listed.name ?? listed.id, asOf: nearest.asOf } : null;
    }
    const hours = { open: store.open, opensAt: store.opens_at, closesAt: store.closes_at };
    const now = { ...lineOfQueue(told.queue, hours), stale };
    const line = at.place ? onArrival(now, metresBetween(at.place, store), at.by) : now;
    return { ...store, line, asOf: stale ? told.at : null };
  }, [at, store, error, told, stale, nearest.stores]);
}

export function StorePanel({ at, shown: s, error }: { at: At; shown: Shown | null; error: Error | null }) {
  const v = useVoice();
  const { say } = v;
  const a = s?.address ?? {};
  const town = [a.postcode, a.city].filter(Boolean).join(" ");
  const others = () => visit({ ...at, store: null, place: { lat: s!.lat, lng: s!.lng, name: s!.name } });
  return (
    <article class="store">
      <header>
        <button type="button" class="icon-button back" aria-label={say("store.back")} onClick={() => leaveStore(at)}>
          ←
        </button>
        <h1 tabIndex={-1}>{s?.name ?? say(isMissing(error) ? "shop.missing" : "page.loading")}</h1>
        <p class="soft">{[s?.brand, a.street, town].filter(Boolean).join(" · ")}</p>
      </header>
      <Trouble asOf={s?.asOf ?? null} failed={error !== null && !isMissing(error)} />
      {s && (
        <>
          <Wait line={s.line} />
          <div class="store-way">
            <b>{opening(v, s.line)}</b>
            {at.place && <p class="soft">{way(v, metresBetween(at.place, s), at.by, "walk", "drive").join(" · ")}</p>}
          </div>
          <Actions store={s} by={at.by} />
          <Charts id={s.id} wait={reportedWait(s.line)} />
          <Facts store={s} />
          <button type="button" class="button" onClick={others}>{say("store.others")}</button>
        </>
      )}
    </article>
  );
}

function Wait({ line }: { line: Line }) {
  const v = useVoice();
  const said = words(v, line);
  const flash = useFlash(line.report?.length);
  const { wait } = line;
  return (
    <div class={`store-wait ${said.kind}`} data-flash={flash} style={{ "--wait": waitColour(reportedWait(line)) }}>
      <b aria-live="polite">{said.wait}</b>
      <span>{said.why}</span>
      {wait && !wait.closesFirst && !line.stale && <span class="small">{likely(v, wait.low, wait.high)}</span>}
    </div>
  );
}

function Charts({ id, wait }: { id: string; wait: number | null }) {
  const { say } = useVoice();
  const { value: past, error } = usePast(id);
  if (!past) return error ? null : <Spinner label={say("page.loading")} />;
  const none = <p class="soft small">{say("store.no_past")}</p>;
  return (
    <>
      <section>
        <h2>{say("store.outlook")}</h2>
        {past.forecast.hours.length > 0 ? <Outlook forecast={past.forecast} wait={wait} /> : none}
      </section>
      <section>
        <h2>{say("store.week")}</h2>
        {past.stats.samples > 0 ? <Week stats={past.stats} /> : none}
      </section>
    </>
  );
}
