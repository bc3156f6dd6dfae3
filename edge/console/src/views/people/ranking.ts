// Which stores are listed for a place, and in which order.
import type { Line } from "../../api/line";
import { read, ShortlineProblem } from "../../api/service";
import type { Nearby, NearbyStore } from "../../api/types";
import type { At } from "./address";
import { horizon, travel, wayTime } from "./travel";

/** A store with its line as it is now. */
export interface Near extends NearbyStore {
  line: Line;
  /** It is too far to compete, and only fills the list. */
  farther?: boolean;
}

export const shortList = 5;
const longList = 20;

/** Metres within which stores compete. "Served first" includes the travel time, so it may look farther. */
const reach = (at: At): number => travel[at.by].reach * (at.order === "fastest" ? 3 : 1);

/** Looks within reach, then up to the horizon, then for closed stores, and only then at the rest of the world. */
export async function find(at: At): Promise<Nearby> {
  const limit = at.more ? longList : shortList;
  const ask = (query: string, n = limit) =>
    read<Nearby>(`/v1/nearby?lat=${at.place!.lat.toFixed(5)}&lng=${at.place!.lng.toFixed(5)}&limit=${n}&${query}`);
  const filtered = async (query: string): Promise<Nearby> => {
    try {
      return await ask(at.closed ? query : `${query}&closed=false`);
    } catch (e) {
      if (!(e instanceof ShortlineProblem && e.status === 400)) throw e;
      const all = await ask(query, 100); // an older node has only open_now, which drops stores without hours
      return { ...all, stores: all.stores.filter((s) => s.open !== false).slice(0, limit) };
    }
  };
  if (at.order !== "distance") {
    const speed = at.order === "fastest" ? `&speed=${travel[at.by].speed}` : "";
    const best = await filtered(`radius=${reach(at)}&sort=${at.order}${speed}`);
    if (best.stores.length === limit) return best;
  }
  const near = await filtered(`radius=${horizon}`);
  if (near.stores.length > 0) return near;
  const any = await ask("radius=21000km");
  const closed = any.stores.filter((s) => s.distance_m <= horizon);
  return closed.length > 0 ? { ...any, stores: closed } : any;
}

/** Orders what `find` found. Where stores are sparse, the reach grows with the distance of the nearest. */
export function ranked(stores: Near[], at: At): Near[] {
  const nearest = [...stores].sort((a, b) => a.distance_m - b.distance_m);
  if (at.order === "distance" || nearest.every((s) => s.distance_m > horizon)) return nearest;
  const within = Math.max(reach(at), 2.5 * nearest[0].distance_m);
  return [
    ...nearest.filter((s) => s.distance_m <= within).sort((a, b) => rank(a, at) - rank(b, at)),
    ...nearest.filter((s) => s.distance_m > within).map((s) => ({ ...s, farther: true })),
  ];
}

/** As the node ranks: known waits, unknown ones, stores that close first, then closed ones by when they open. */
function rank({ line: { open, opensAt, wait }, distance_m }: Near, at: At): number {
  if (open === false) return opensAt ? Date.parse(opensAt) : Number.MAX_VALUE;
  if (!wait) return 1e9;
  if (wait.closesFirst) return 2e9;
  return wait.s + (at.order === "fastest" ? wayTime(distance_m, at.by) : 0);
}
