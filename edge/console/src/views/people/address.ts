// Every view of the people's page is an address: "#people/52.52,13.41/STORE?near=Berlin&order=fastest&by=drive".
import type { Place } from "../../api/types";
import { decoded, navigate } from "../../history";
import { modes, type Mode } from "./travel";

export const orders = ["wait", "fastest", "distance"] as const;

/** The place that distances are measured from. */
export interface Origin extends Place {
  name?: string;
  /** When the device reported this position. */
  located?: number;
}

export interface At {
  place: Origin | null;
  store: string | null;
  order: (typeof orders)[number];
  by: Mode;
  /** Closed stores are listed too. */
  closed: boolean;
  /** The long list. */
  more: boolean;
}

/** The state of a history entry, besides its address. */
interface State {
  /** The address has it only roughly. */
  place?: Origin | null;
  /** The previous entry also belongs to this page. */
  inner?: boolean;
}

/** Reads what follows "#people/". Anything that makes no sense counts as not given. */
export function parse(rest: string, state: unknown): At {
  const [, where, store, search] = /^([^/?]*)\/?([^?]*)(.*)$/.exec(rest)!;
  const query = new URLSearchParams(search);
  const [, lat, lng] = (/^(-?[\d.]+),(-?[\d.]+)$/.exec(decoded(where)) ?? []).map(Number);
  const valid = Math.abs(lat) <= 90 && Math.abs(lng) <= 180;
  return {
    place: valid ? ((state as State | null)?.place ?? { lat, lng, name: query.get("near")?.slice(0, 80) }) : null,
    store: /^\.*$/.test(decoded(store)) ? null : decoded(store),
    order: orders.find((o) => o === query.get("order")) ?? "wait",
    by: modes.find((m) => m === query.get("by")) ?? "walk",
    closed: query.has("closed"),
    more: query.has("more"),
  };
}

/** People pass addresses on. So the device's position is rounded to about 1 km, and any other place to 100 m. */
export function write({ place, store, order, by, closed, more }: At): string {
  const query = new URLSearchParams();
  if (place?.name) query.set("near", place.name);
  if (order !== "wait") query.set("order", order);
  if (by !== "walk") query.set("by", by);
  if (closed) query.set("closed", "1");
  if (more) query.set("more", "1");
  const where = place ? [place.lat, place.lng].map((n) => n.toFixed(place.located ? 2 : 3)).join() : store && "store";
  const path = ["#people", where, store && encodeURIComponent(store)].filter(Boolean).join("/");
  return [path, String(query)].filter(Boolean).join("?");
}

const isInner = (): boolean => (history.state as State | null)?.inner ?? false;

export function visit(at: At, how: "push" | "replace" = "push"): void {
  const hash = write(at);
  if (hash === location.hash) how = "replace";
  navigate(hash, how, { place: at.place, inner: how === "push" || isInner() } satisfies State);
}

/** Leaves a store's page like Back does, but never leaves the site. */
export function leaveStore(at: At): void {
  if (isInner()) history.back();
  else visit({ ...at, store: null });
}
