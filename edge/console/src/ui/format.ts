// How numbers, times and places are written in the views for staff, which are in English.

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

export const count = (n: number): string => whole.format(n);

/** Seconds as somebody would say them: "45 s", "4 min", "1 h 20". */
export function duration(seconds: number): string {
  if (seconds < 60) return `${Math.round(seconds)} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  return `${Math.floor(minutes / 60)} h ${String(minutes % 60).padStart(2, "0")}`;
}

/** Seconds ago: "just now", "4 min ago", "5 h ago", "3 days ago". */
export function ago(seconds: number): string {
  if (seconds < 2) return "just now";
  if (seconds < 6_000) return `${duration(seconds)} ago`;
  return seconds < 129_600 ? `${Math.round(seconds / 3_600)} h ago` : `${Math.round(seconds / 86_400)} days ago`;
}

/** A lag: "8 ms", "1.2 s". */
export function lag(seconds: number): string {
  return seconds < 1 ? `${Math.round(seconds * 1000)} ms` : `${seconds.toFixed(1)} s`;
}

/** The time of day in a zone: "9:05". It uses the device's zone if the zone is unknown. */
export function clock(at: Date, zone?: string): string {
  const options: Intl.DateTimeFormatOptions = { hour: "2-digit", minute: "2-digit", hourCycle: "h23" };
  const say = (timeZone?: string) =>
    new Intl.DateTimeFormat("en", { ...options, timeZone }).format(at).replace(/^0/, "");
  try {
    return say(zone);
  } catch {
    return say();
  }
}

export const coordinates = (p: { lat: number; lng: number }): string => `${p.lat.toFixed(4)}, ${p.lng.toFixed(4)}`;

/** Bytes: "0 B", "12 kB", "3.4 MB". */
export function bytes(n: number): string {
  for (const unit of ["B", "kB", "MB", "GB"]) {
    if (n < 1000 || unit === "GB") return `${n < 10 && unit !== "B" ? n.toFixed(1) : whole.format(n)} ${unit}`;
    n /= 1000;
  }
  return "";
}

/** A date and time of this device: "30 Nov, 14:02:07". */
export const moment = (at: string): string =>
  new Intl.DateTimeFormat("en", {
    day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23",
  }).format(new Date(at));
