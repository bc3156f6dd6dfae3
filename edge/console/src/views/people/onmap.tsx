// What the people's page puts on the map, and what a tap there does.
import { useEffect, useRef, useState } from "preact/hooks";
import { reportedWait } from "../../api/line";
import type { Place } from "../../api/types";
import { metresIn, useVoice, type Voice } from "../../languages/voice";
import { waitColour } from "../../map/colours";
import type { Ring, WorldMap } from "../../map/world";
import { words } from "../../ui/line";
import { visit, type At } from "./address";
import { Legend } from "./legend";
import type { Nearest } from "./nearest";
import type { Shown } from "./store";
import { inside, useStoresOnMap } from "./stores";
import { horizon, metresBetween } from "./travel";

interface Props {
  map: WorldMap;
  at: At;
  nearest: Nearest;
  shown: Shown | null;
  marked: string | null;
}

export function OnMap(props: Props) {
  useCamera(props); // first, so that only the stores in view are read
  useTaps(props);
  usePins(props);
  useOrigin(props);
  return <Legend map={props.map} live={useStoresOnMap(props.map)} />;
}

const element = <T extends "button" | "div">(tag: T, className: string) =>
  Object.assign(document.createElement(tag), { className });

/** The stores that the view must hold. */
const contenders = ({ stores }: Nearest) => stores?.filter((s, i) => !s.farther || i < 2) ?? [];

/** One store replaces another in the history, so Back leads to the list. */
const openStore = (at: At, store: string) => visit({ ...at, store }, at.store ? "replace" : "push");

/** From this zoom on, a store in view is easy to make out. */
const townZoom = 10;

function useWindowWidth(): number {
  const [width, set] = useState(innerWidth);
  useEffect(() => {
    const update = () => set(innerWidth);
    addEventListener("resize", update);
    return () => removeEventListener("resize", update);
  }, []);
  return width;
}

/** Moves the map once for each view. A line that changes does not move it under the reader's hand. */
function useCamera({ map, at, nearest, shown }: Props): void {
  const first = useRef(true);
  const show = (places: Place[]) => map.show(places, { instant: first.current });
  const width = useWindowWidth();
  useEffect(() => {
    if (at.place && nearest.stores && (!at.store || first.current)) show([at.place, ...contenders(nearest)]);
  }, [nearest.answers, at.place?.located, width, !at.store]);
  useEffect(() => {
    if (shown && (map.zoom() < townZoom || !inside(map.box(), shown.lat, shown.lng))) {
      show(at.place && metresBetween(at.place, shown) < horizon ? [at.place, shown] : [shown]);
    }
    first.current = false;
  }, [shown?.id, width]);
  const placed = at.place !== null;
  useEffect(() => void (placed || at.store || map.home()), [placed]);
}

/** A tap on a store opens it. Any other tap may be a miss, so it asks before it gives up a place. */
function useTaps({ map, at }: Props): void {
  const { say } = useVoice();
  const [offer, setOffer] = useState<Place | null>(null);
  const searchAt = (place: Place) => visit({ ...at, place, store: null, more: false });
  useEffect(() => {
    setOffer(null);
    return map.onClick(({ lat, lng, store }) => {
      if (store) openStore(at, store);
      else if (at.place || at.store) setOffer((old) => (old ? null : { lat, lng }));
      else searchAt({ lat, lng });
    });
  }, [map, at]);
  useEffect(() => {
    if (!offer) return map.setMarkers("offer", []); // as the first layer, it does not make room for the pins
    const shownAt = performance.now();
    const button = element("button", "button primary offer");
    button.textContent = button.ariaLabel = say("search.here");
    button.onclick = (e) => {
      e.stopPropagation();
      if (e.timeStamp > shownAt) searchAt(offer); // not the tap that brought the button
    };
    map.setMarkers("offer", [{ id: "offer", ...offer, element: button, anchor: "bottom" }]);
    button.focus({ preventScroll: true });
    return () => map.setMarkers("offer", []);
  }, [map, offer]);
}

/** A label with the wait for each store of the list, and for the one that is open. */
function usePins({ map, at, nearest, shown, marked }: Props): void {
  const v = useVoice();
  const pins = useRef(new Map<string, HTMLElement>());
  useEffect(() => {
    const listed = nearest.stores ?? [];
    const stores = shown && !listed.some((s) => s.id === shown.id) ? [...listed, shown] : listed;
    const markers = stores.map((s, i) => {
      const pin = pins.current.get(s.id) ?? newPin();
      const rank = i < listed.length ? String(i + 1) : "";
      const said = words(v, s.line);
      const label = pin.querySelector("b")!;
      if (label.textContent !== said.brief && label.textContent !== "") replay(pin);
      label.textContent = said.brief;
      pin.querySelector("i")!.textContent = rank;
      pin.setAttribute("aria-label", `${rank} ${said.brief}: ${s.name ?? s.id}, ${said.full}`);
      pin.style.setProperty("--wait", waitColour(reportedWait(s.line)));
      pin.classList.toggle("usual", said.kind === "usual");
      pin.classList.toggle("marked", s.id === marked);
      pin.onclick = (e) => {
        e.stopPropagation();
        openStore(at, s.id);
      };
      return { id: s.id, lat: s.lat, lng: s.lng, element: pin, anchor: "bottom" as const };
    });
    pins.current = new Map(markers.map((m) => [m.id, m.element]));
    map.setMarkers("nearest", markers);
  }, [map, at, nearest.stores, shown, marked, v]);
  useEffect(() => () => map.setMarkers("nearest", []), [map]);
}

function newPin(): HTMLElement {
  const pin = element("button", "pin");
  pin.appendChild(document.createElement("span")).append(document.createElement("i"), " ", document.createElement("b"));
  return pin;
}

/** Starts a pin's animation again. */
function replay(pin: HTMLElement): void {
  pin.classList.remove("changed");
  void pin.offsetWidth;
  pin.classList.add("changed");
}

/** The place, with rings around it. Only the device's own position gets the blue dot. */
function useOrigin({ map, at: { place }, nearest }: Props): void {
  const v = useVoice();
  const farthest = Math.max(0, ...contenders(nearest).map((s) => s.distance_m));
  useEffect(() => {
    if (!place) return;
    map.setMarkers("you", [{ ...place, id: "you", element: element("div", place.located ? "you" : "you chosen") }]);
    map.setRings(rings(v, place, farthest));
    return () => {
      map.setMarkers("you", []);
      map.setRings([]);
    };
  }, [map, place?.lat, place?.lng, farthest, v]);
}

/** Three circles at round distances that hold all stores; none if those are too far. */
function rings(v: Voice, { lat, lng }: Place, farthest: number): Ring[] {
  const step = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20].map((n) => n * metresIn[v.units]).find((m) => 3 * m >= farthest);
  if (!farthest || !step) return [];
  return [1, 2, 3].map((i) => ({ lat, lng, metres: i * step, label: v.distance(i * step) }));
}
