// The last list stays on the device, for the next visit and for when there is no network.
import { service } from "../../api/service";
import { recall, remember } from "../../ui/storage";
import { visit, type At } from "./address";
import type { Near } from "./ranking";

export interface Known {
  at: At;
  stores: Near[];
  /** The time of the data, on this device's clock. */
  asOf: number;
}

/** Increase the number when `Known` changes. */
const item = `list.1 ${service.server}`;

export const forget = (): void => remember(item, "");

/** What was read with a key may be private, and is not saved. */
export function save(known: Known): void {
  if (service.key) forget();
  else remember(item, JSON.stringify(known));
}

export function saved(): Known | null {
  try {
    const known: Known = JSON.parse(recall(item));
    return known.at.place && known.stores.every((s) => s.line) ? known : null;
  } catch {
    return null;
  }
}

/** A new visit without an address, as from the home screen, goes on where the last one ended. */
export function resume(): void {
  const [load] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  const last = !location.hash && load?.type === "navigate" && saved();
  if (last) visit({ ...last.at, store: null }, "replace");
}
