// An overview of all lines, shown before a place is chosen.
import { usePoll } from "../../api/service";
import type { Overview, Store } from "../../api/types";
import { useVoice } from "../../languages/voice";
import { waitColour } from "../../map/colours";
import { Figure, Notice, Spinner } from "../../ui/parts";
import { storePath } from "./past";

export function Welcome({ onOpen }: { onOpen: (store: string) => void }) {
  const { say, count, duration } = useVoice();
  const { value: o, error } = usePoll<Overview>("/v1/analytics/overview", 5);
  if (error) return null;
  if (!o) return <Spinner label={say("page.loading")} />;
  if (o.stores === 0) {
    return <Notice kind="empty" title={say("start.empty")}><a href="#shops">{say("start.bring")}</a></Notice>;
  }
  return (
    <>
      <p class="soft">{say("start.hint")}</p>
      <div class="figures">
        <Figure value={count(o.stores)} label={say("start.stores")} />
        <Figure value={o.reporting === 0 ? "–" : count(o.people)} label={say("start.waiting")} />
        <Figure value={o.mean_wait_s === null ? "–" : duration(o.mean_wait_s)} label={say("start.mean")} />
      </div>
      {o.busiest.length > 0 && (
        <section class="longest">
          <h2>{say("start.longest")}</h2>
          <ol>
            {o.busiest.slice(0, 6).map((b) => (
              <li key={b.id}>
                <button type="button" onClick={() => onOpen(b.id)}>
                  <i style={{ background: waitColour(b.wait_s) }} aria-hidden="true" />
                  <Name id={b.id} />
                  <b class="num">{duration(b.wait_s)}</b>
                </button>
              </li>
            ))}
          </ol>
        </section>
      )}
    </>
  );
}

function Name({ id }: { id: string }) {
  const store = usePoll<Store>(storePath(id), 0).value;
  return <span>{store ? [store.name, store.address?.city].filter(Boolean).join(" · ") : "…"}</span>;
}
