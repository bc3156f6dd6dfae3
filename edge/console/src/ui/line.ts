// A store's line in words. Old reports look old, unknown lines never look short, and a closed store has no line.
import type { Line } from "../api/line";
import type { Voice } from "../languages/voice";

export interface Words {
  /** report: just reported; old: a while ago; usual: no report, but a habit; late: the store closes first. */
  kind: "report" | "old" | "usual" | "late" | "closed" | "unknown";
  /** As short as it gets, for the map. */
  brief: string;
  /** What to expect. */
  wait: string;
  /** The basis of the wait, or other useful information. */
  why: string;
  /** Both as one sentence. */
  full: string;
}

function said(kind: Words["kind"], brief: string, wait: string, why: string): Words {
  return { kind, brief, wait, why, full: why ? `${wait}, ${why}` : wait };
}

export function words(v: Voice, l: Line): Words {
  const now = current(v, l);
  if (!l.stale || now.kind === "unknown") return now;
  return said("unknown", `${now.brief}?`, v.say("line.was", { wait: now.brief }), "");
}

function current(v: Voice, l: Line): Words {
  const { say } = v;
  const w = l.wait;
  if (l.open === false) {
    const opens = l.opensAt ? say("line.opens", { when: when(v, l.opensAt) }) : "";
    return said("closed", say("line.closed"), say("line.closed"), opens);
  }
  if (!w) return said("unknown", "?", say("line.unknown"), silence(v, l));
  if (w.closesFirst) {
    const closes = l.closesAt ? say("line.closes", { when: when(v, l.closesAt) }) : say("line.closing");
    return said("late", say("line.closing"), closes, say("line.late"));
  }
  const wait = expected(v, w.s, w.high);
  if (w.usual) return said("usual", `~ ${wait}`, say("line.usually", { wait }), silence(v, l));
  return said(w.old ? "old" : "report", wait, w.s < 15 ? wait : say("line.about", { wait }), report(v, l));
}

/** "4 min". It says "no wait" only if nine of ten have none, else "up to 3 min". */
export function expected(v: Voice, seconds: number, high: number): string {
  if (seconds >= 15) return v.duration(Math.max(60, seconds));
  return high < 15 ? v.say("line.none") : v.say("line.up_to", { wait: v.duration(Math.ceil(high / 60) * 60) });
}

/** "Most likely 2–6 min"; empty if that would be no range. */
export function likely(v: Voice, lowSeconds: number, highSeconds: number): string {
  const [low, high] = [Math.floor(lowSeconds / 60), Math.ceil(highSeconds / 60)];
  return high > Math.max(low, 1) ? v.say("shop.range", { low, high }) : "";
}

/** "Open until 18:00". Empty if the store is closed, or may have closed since. */
export function opening(v: Voice, l: Line): string {
  if (l.open === null) return v.say("line.no_hours");
  if (!l.open) return "";
  if (!l.closesAt) return v.say("shop.open");
  if (Date.parse(l.closesAt) < Date.now()) return "";
  const closes = v.coming(l.closesAt);
  return v.say("shop.open_until", { time: closes.day ? v.say("time.on_day", closes) : closes.time });
}

const ageOf = (at: string): number => (Date.now() - Date.parse(at)) / 1000;

/** "7 in line", "7 in line 4 min ago". If the store reports waits instead, it says when the report came. */
function report(v: Voice, { report }: Line): string {
  if (!report) return v.say("line.no_report");
  const age = ageOf(report.at);
  if (report.waitS) return v.say("line.reported", { ago: v.ago(age) });
  const people = report.length === 0 ? v.say("line.nobody") : v.say("line.people", { n: v.count(report.length) });
  return age < 90 ? people : `${people} ${v.ago(age)}`;
}

function silence(v: Voice, { report }: Line): string {
  return report ? v.say("line.last_report", { ago: v.ago(ageOf(report.at)) }) : v.say("line.no_report");
}

/** "at 9:00", "tomorrow at 9:00". */
function when(v: Voice, at: string): string {
  const coming = v.coming(at);
  return v.say(coming.day ? "time.day_at" : "time.at", coming);
}
