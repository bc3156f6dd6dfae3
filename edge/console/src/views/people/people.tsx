// The people's page: which store near a place has the shortest line?
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { useConnection, usePoll } from "../../api/service";
import type { Store } from "../../api/types";
import { useVoice, type Voice } from "../../languages/voice";
import type { WorldMap } from "../../map/world";
import { KeyForm } from "../../ui/keyform";
import { parse, visit, type At, type Origin } from "./address";
import { List } from "./list";
import { isRecent } from "./locate";
import { useNearest } from "./nearest";
import { OnMap } from "./onmap";
import { storePath } from "./past";
import { Search } from "./search";
import { StorePanel, useShown } from "./store";
import { Trouble } from "./trouble";
import { Welcome } from "./welcome";
import "./people.css";

interface Props {
  /** null until it is loaded */
  map: WorldMap | null;
  rest: string;
  state: unknown;
  /** Called when the panel has its content, or has failed to get it. */
  onListed: () => void;
}

export function People({ map, rest, state, onListed }: Props) {
  const v = useVoice();
  const at = useMemo(() => parse(rest, state), [rest, state]);
  const [hovered, setHovered] = useState<string | null>(null);
  const nearest = useNearest(at);
  const store = usePoll<Store>(at.store && storePath(at.store), 60);
  const shown = useShown(at, store, nearest);
  const locked = useConnection().state === "locked";

  const listed = Boolean(at.store ? shown || store.error : !at.place || nearest.stores || nearest.error);
  useEffect(() => void (listed && onListed()), [listed]);
  const title = shown?.name ?? heading(v, at.place);
  useEffect(() => void (document.title = `${title} · Shortline`), [title]);
  useEffect(() => setHovered(null), [at]);
  useFocus(at);

  return (
    <>
      {at.store && !locked ? <StorePanel key={at.store} at={at} shown={shown} error={store.error} /> : (
        <>
          <header class={at.place ? "ask compact" : "ask"}>
            <h1 tabIndex={-1}>{title}</h1>
            {!locked && <Search at={at} />}
          </header>
          {locked ? <KeyForm title={v.say("shop.private")}>{v.say("page.key_hint")}</KeyForm> : (
            <Trouble asOf={nearest.asOf} failed={nearest.error !== null} />
          )}
          {!locked && at.place && <List at={at} nearest={nearest} title={title} onHover={setHovered} />}
          {!locked && !at.place && <Welcome onOpen={(id) => visit({ ...at, store: id })} />}
        </>
      )}
      {map && <OnMap map={map} at={at} nearest={nearest} shown={shown} marked={at.store ?? hovered} />}
    </>
  );
}

function heading({ say }: Voice, place: Origin | null): string {
  if (!place) return say("start.title");
  if (place.name) return say("list.near", { place: place.name });
  if (!place.located) return say("list.near_mark");
  return say(isRecent(place) ? "list.near_you" : "list.near_last");
}

/** A new place or store takes the focus to its heading. The way back takes it to the row that was opened. */
function useFocus(at: At): void {
  const before = useRef(at);
  useLayoutEffect(() => {
    const from = before.current;
    before.current = at;
    if (from === at) return;
    const panel = document.getElementById("panel")!;
    const left = from.store && from.place?.lat === at.place?.lat && `[data-store="${CSS.escape(from.store)}"] button`;
    panel.scrollTo(0, 0);
    ((left && panel.querySelector<HTMLElement>(left)) || panel.querySelector("h1"))?.focus();
  }, [at.store, at.place?.lat, at.place?.lng]);
}
