// Where the reader is.
import { read } from "../../api/service";
import type { Place } from "../../api/types";
import type { Origin } from "./address";

/** Whether the device was at the place in the last five minutes. */
export const isRecent = (place: Origin): boolean => Date.now() - (place.located ?? 0) < 300_000;

/** Whether the device gives its position without a prompt. */
export async function mayLocate(): Promise<boolean> {
  const permission = await navigator.permissions?.query({ name: "geolocation" }).catch(() => null);
  return permission?.state === "granted";
}

/** Asks the device. If that cannot tell, the node may know roughly where the network address is. */
export async function locate(): Promise<Origin | "refused" | "lost"> {
  try {
    const { coords } = await new Promise<GeolocationPosition>((found, failed) =>
      navigator.geolocation.getCurrentPosition(found, failed, { timeout: 10_000, maximumAge: 60_000 }),
    );
    return { lat: coords.latitude, lng: coords.longitude, located: Date.now() };
  } catch (e) {
    const denied = (e as GeolocationPositionError).code === 1;
    if (denied && isSecureContext) return "refused"; // on plain http the browser denies it without a prompt
  }
  const client = (await read<{ client: Place & { source: string } }>("/v1/route").catch(() => null))?.client;
  return client?.source === "geoip" || client?.source === "header" ? { lat: client.lat, lng: client.lng } : "lost";
}
