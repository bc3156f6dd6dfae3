// One store of the list: how long the wait is, how far, until when, and how today goes.
import { reportedWait } from "../../api/line";
import { useVoice } from "../../languages/voice";
import { waitColour } from "../../map/colours";
import { opening, words } from "../../ui/line";
import { visit, type At } from "./address";
import { useFlash } from "./flash";
import { usePast } from "./past";
import { shortList, type Near } from "./ranking";
import { Today } from "./today";
import { horizon, roughly, way, wayTime } from "./travel";

interface Props {
  store: Near;
  rank: number;
  at: At;
  onHover: (id: string | null) => void;
}

export function Row({ store, rank, at, onHover }: Props) {
  const v = useVoice();
  const { id, line, address, distance_m } = store;
  const past = usePast(rank <= shortList ? id : null).value;
  const flash = useFlash(line.report?.length);
  const said = words(v, line);
  const unusual = said.kind === "report" && comparison(store);
  const reachable = line.wait && !line.wait.closesFirst && !line.stale && distance_m <= horizon;
  const served = at.order === "fastest" && reachable && servedIn(wayTime(distance_m, at.by), line.wait!.s);
  return (
    <li class="row" data-store={id} onMouseEnter={() => onHover(id)} onMouseLeave={() => onHover(null)}>
      <button type="button" class="row-head" onClick={() => visit({ ...at, store: id })}>
        <span class="rank" aria-hidden="true">{rank}</span>
        <span class="row-name">
          <b>{store.name ?? id}</b>
          <span class="soft small">{[address?.street, address?.city].filter(Boolean).join(", ")}</span>
        </span>
        <span class={`row-wait ${said.kind}`} data-flash={flash}>
          <b style={{ "--wait": waitColour(reportedWait(line)) }}>{said.wait}</b>
          <span class="soft small">{said.why}</span>
        </span>
      </button>
      <p class="soft small row-foot">
        <span>{way(v, distance_m, at.by).join(" · ")}</span>
        <span>{opening(v, line)}</span>
        {served && <b>{v.say("list.served", { time: v.duration(served) })}</b>}
        {unusual && <span class={unusual}>{v.say(`line.${unusual}`)}</span>}
      </p>
      {past && <Today {...past} wait={reportedWait(line)} />}
    </li>
  );
}

/** The travel time plus the wait. Rounding never takes it below the wait shown next to it. */
function servedIn(way: number, wait: number): number {
  const rounded = roughly(way + wait);
  return rounded > wait ? rounded : Math.ceil((way + wait) / 300) * 300;
}

/** Whether the line is much longer or shorter than usual. */
function comparison({ line: { report }, queue }: Near): "longer" | "shorter" | null {
  const usual = queue?.usual_length ?? null;
  if (usual === null || !report || report.waitS) return null;
  if (Math.abs(report.length - usual) <= Math.max(2, usual * 0.4)) return null;
  return report.length > usual ? "longer" : "shorter";
}
