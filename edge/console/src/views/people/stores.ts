// The stores on the map. All are polled, and those in view also get live updates.
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { lineOfQueue } from "../../api/line";
import { mostFollowed, useLive } from "../../api/live";
import { readAside, usePoll } from "../../api/service";
import type { Heatmap, MapStores } from "../../api/types";
import { wrap } from "../../map/geo";
import { shade, type Box, type Stores, type WorldMap } from "../../map/world";

/** Seconds between two readings of all stores. */
const every = 30;
/** The most stores in view that are followed live. The rest of the connection's limit is for the panel. */
const followed = mostFollowed - 50;

/** A view narrower than so many degrees reads only the stores around it. */
const local = 10;

export const inside = (b: Box, lat: number, lng: number): boolean =>
  lat >= b.south && lat <= b.north && (((lng - b.west) % 360) + 360) % 360 <= b.east - b.west;

/** A large list can take half a minute on a slow network. */
const readLarge = <T>(path: string) => readAside<T>(path, 30_000);

/** Keeps the map's stores up to date. It returns how many are followed live. */
export function useStoresOnMap(map: WorldMap): number {
  const [box, setBox] = useState<Box | null>(null);
  useEffect(() => map.onRest(() => setBox(map.box())), [map]);

  // A wide view reads all stores. If the view is narrow or there are too many stores, it reads a box somewhat larger
  // than the view. If that still has too many, it reads the cells of the heat map.
  const [crowded, setCrowded] = useState(false);
  const [around, setAround] = useState<Box | "all" | null>(null);
  const bbox = around && around !== "all" ? query(around) : "";
  const stores = usePoll<MapStores>(around && `/v1/map${bbox}`, every, readLarge).value;
  const tooMany = stores !== null && !stores.complete;
  useEffect(() => {
    if (!box) return;
    if (tooMany) setCrowded(true);
    if (!crowded && width(box) > local) return setAround("all");
    const fits = around && around !== "all" && within(box, around) && !(tooMany && width(box) < width(around) / 4);
    if (!fits) setAround(grown(box));
  }, [crowded, box, tooMany]);
  const heat = usePoll<Heatmap>(tooMany && bbox ? `/v1/heatmap${bbox}` : null, every, readLarge);
  useEffect(() => {
    if (stores?.complete) map.setStores(stores);
    else if (heat.value) map.setStores(cells(heat.value));
  }, [map, stores, heat.value]);
  useEffect(() => () => map.setStores({ ids: [], lat: [], lng: [], wait_s: [], open: [] }), [map]);

  const inView = useMemo(() => {
    if (!box || !stores?.complete) return [];
    const ids: string[] = [];
    for (let i = 0; i < stores.ids.length && ids.length <= followed; i++) {
      if (inside(box, stores.lat[i], stores.lng[i])) ids.push(stores.ids[i]);
    }
    return ids.length <= followed ? ids : [];
  }, [stores, box]);
  const open = useMemo(() => {
    const known = new Map<string, boolean | null>();
    if (stores && inView.length > 0) stores.ids.forEach((id, i) => known.set(id, stores.open[i]));
    return known;
  }, [stores, inView.length > 0]);

  // Changes are gathered for a frame: there may be hundreds a second.
  const pending = useRef(new Map<string, number>());
  const frame = useRef(0);
  useLive(inView, (q) => {
    const { open: isOpen, wait } = lineOfQueue(q, { open: open.get(q.id) ?? null, opensAt: null, closesAt: null });
    pending.current.set(q.id, shade(wait && !wait.closesFirst ? wait.s : null, isOpen, wait?.usual));
    frame.current ||= requestAnimationFrame(() => {
      frame.current = 0;
      map.setShades(pending.current);
      pending.current.clear();
    });
  });
  useEffect(() => () => cancelAnimationFrame(frame.current), []);

  return inView.length;
}

/** The cells of a heat map as entries that stand for all their stores. */
function cells(h: Heatmap): Stores {
  const s: Stores & { n: number[] } = { ids: [], lat: [], lng: [], wait_s: [], open: [], n: [] };
  for (const f of h.features) {
    const ring = f.geometry.coordinates[0].slice(1); // the first corner is also the last
    s.ids.push(f.id);
    s.lng.push(ring.reduce((sum, c) => sum + c[0], 0) / ring.length);
    s.lat.push(ring.reduce((sum, c) => sum + c[1], 0) / ring.length);
    s.wait_s.push(f.properties.mean_wait_s);
    s.open.push(null);
    s.n.push(f.properties.stores);
  }
  return s;
}

const query = (b: Box): string =>
  `?bbox=${[wrap(b.west), b.south, wrap(b.east), b.north].map((degrees) => degrees.toFixed(4))}`;

const width = (b: Box): number => b.east - b.west;

function within(a: Box, b: Box): boolean {
  return a.west >= b.west && a.east <= b.east && a.south >= b.south && a.north <= b.north;
}

function grown(b: Box): Box {
  const [w, h] = [(b.east - b.west) / 2, (b.north - b.south) / 2];
  const wide = b.east - b.west + 2 * w >= 360;
  return {
    west: wide ? -180 : b.west - w,
    east: wide ? 179.9999 : b.east + w,
    south: Math.max(-90, b.south - h),
    north: Math.min(90, b.north + h),
  };
}
