// The stores near a place, with the choices of order and filter.
import { useMemo } from "preact/hooks";
import { useVoice } from "../../languages/voice";
import { words } from "../../ui/line";
import { Notice, Segmented, Spinner } from "../../ui/parts";
import { orders, visit, write, type At } from "./address";
import type { Nearest } from "./nearest";
import { shortList, type Near } from "./ranking";
import { Row } from "./row";
import { Share } from "./share";
import { horizon, modes, type Mode } from "./travel";

interface Props {
  at: At;
  nearest: Nearest;
  title: string;
  onHover: (id: string | null) => void;
}

export function List({ at, nearest: { stores, answers, error, asOf }, title, onHover }: Props) {
  const v = useVoice();
  const { say } = v;
  const lack = stores && lacking(stores);
  // A screen reader hears the result once, not with every change of a line.
  const result = useMemo(() => {
    if (!stores || !answers) return "";
    if (lack) return say(lack);
    return say("list.first", { name: stores[0].name ?? stores[0].id, wait: words(v, stores[0].line).full });
  }, [answers, v, asOf === null]);
  const showMore = () => {
    document.querySelectorAll<HTMLElement>(".row-head")[shortList - 1].focus(); // the button goes away
    visit({ ...at, more: true }, "replace");
  };
  const rows = (farther: boolean) => (
    <ol class="rows">
      {stores!.map((s, i) => Boolean(s.farther) === farther && (
        <Row key={s.id} store={s} rank={i + 1} at={at} onHover={onHover} />
      ))}
    </ol>
  );
  return (
    <section class="list">
      <Segmented label={say("list.order")} value={at.order} onChange={(order) => visit({ ...at, order })}
        options={orders.map((value) => ({ value, label: say(`list.${value}`) }))} />
      <div class="choices">
        <select aria-label={say("way.label")} value={at.by}
          onChange={(e) => visit({ ...at, by: e.currentTarget.value as Mode })}>
          {modes.map((by) => <option key={by} value={by}>{say(`way.${by}`)}</option>)}
        </select>
        <label class="check">
          <input type="checkbox" checked={!at.closed} onChange={() => visit({ ...at, closed: !at.closed })} />
          {say("list.hide_closed")}
        </label>
        <Share key={write(at)} title={at.place?.name ? title : say("start.title")} path={write(at)} />
      </div>
      <p class="visually-hidden" role="status">{result}</p>
      {lack && !asOf && <Notice kind="info" title={say(lack)} />}
      {stores ? rows(false) : !error && <Spinner label={say("page.loading")} />}
      {stores?.some((s) => s.farther) && <div><h2>{say("list.farther")}</h2>{rows(true)}</div>}
      {stores?.length === shortList && !at.more && (
        <button type="button" class="button" onClick={showMore}>{say("list.more")}</button>
      )}
      {stores && <p class="soft small">{say("way.rough")}</p>}
    </section>
  );
}

/** Why no store is usable now, if none is. */
function lacking(stores: Near[]) {
  if (stores.length === 0) return "start.empty";
  if (stores.every((s) => s.distance_m > horizon)) return "list.all_far";
  return stores.every((s) => s.line.open === false) ? "list.all_closed" : null;
}
