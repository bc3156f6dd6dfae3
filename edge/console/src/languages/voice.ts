// Phrases, numbers, times and distances as the reader writes them.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { speak } from ".";

export type Units = "km" | "mi";
export const metresIn = { km: 1_000, mi: 1_609.344 };

const day = 86_400_000;

/** Some systems report tags such as "en-US@posix", which Intl refuses. */
const browser = /^[a-z]{2,3}(-[A-Z][a-z]{3})?(-[A-Z]{2})?/.exec(navigator.language)?.[0] ?? "en";

export const usualUnits: Units = /-(US|GB|LR|MM)$/.test(browser) ? "mi" : "km";

const hasAmPm = (tag: string) => new Intl.DateTimeFormat(tag, { hour: "numeric" }).resolvedOptions().hour12;

export function voice(language: string, units: Units) {
  const say = speak(language);
  const locale = browser.split("-")[0] === language ? browser : language;
  const hourCycle = hasAmPm(browser) && hasAmPm(locale) ? "h12" : "h23"; // a Swede reads English, but no "5 PM"
  const formats = new Map<string, Intl.DateTimeFormat>();
  const date = (at: number, options: Intl.DateTimeFormatOptions): string => {
    const key = JSON.stringify(options);
    if (!formats.has(key)) formats.set(key, new Intl.DateTimeFormat(locale, { hourCycle, ...options }));
    return formats.get(key)!.format(at);
  };
  const time = { hour: "numeric", minute: "2-digit" } as const;
  const days = (n: number) => new Intl.RelativeTimeFormat(locale, { numeric: "auto" }).format(n, "day");
  const measure = (n: number, unit: string) =>
    n.toLocaleString(locale, { style: "unit", unit, maximumFractionDigits: n < 10 ? 1 : 0 });

  /** "4 min", "1 h 20 min". */
  function duration(seconds: number): string {
    const n = Math.round(seconds / 60);
    const minutes = say("time.minutes", { n: n % 60 });
    return n < 60 ? minutes : say("time.hours", { n: Math.floor(n / 60) }) + (n % 60 ? ` ${minutes}` : "");
  }

  return {
    say,
    locale,
    units,
    duration,
    count: (n: number) => n.toLocaleString(locale),
    /** A time of day, given in hours since midnight. */
    hour: (h: number) =>
      date(Math.round(h * 3_600_000), {
        ...(hourCycle === "h12" && Number.isInteger(h) ? { hour: "numeric" } : time),
        timeZone: "UTC",
      }),
    /** 0 is Monday. */
    weekday: (n: number, weekday: "short" | "long") => date((4 + n) * day, { weekday, timeZone: "UTC" }),

    /** A past time on this device's clock, with its date unless it is today. */
    moment(at: number): string {
      const today = new Date(at).toDateString() === new Date().toDateString();
      return date(at, today ? time : { ...time, day: "numeric", month: "short" });
    },

    /** A future RFC 3339 time, in its own offset. The day is empty for today and for midnight. */
    coming(at: string): { day: string; time: string } {
      const wall = Date.parse(at.replace(/[+-]\d\d:\d\d$/, "Z"));
      const ahead = Math.floor((wall - 1) / day) - Math.floor((Date.now() + wall - Date.parse(at)) / day);
      const later = ahead < 6 ? ({ weekday: "long" } as const) : ({ day: "numeric", month: "short" } as const);
      return {
        day: ahead <= 0 ? "" : ahead === 1 && wall % day ? days(1) : date(wall, { ...later, timeZone: "UTC" }),
        time: date(wall, { ...time, timeZone: "UTC" }),
      };
    },

    ago(seconds: number): string {
      if (seconds < 60) return say("time.just_now");
      if (seconds > 129_600) return days(-Math.round(seconds / 86_400));
      return say("time.ago", { time: duration(seconds < 3_600 ? seconds : Math.round(seconds / 3_600) * 3_600) });
    },

    /** In steps of 50 m or a tenth of a mile: a phone's position is no better. */
    distance(metres: number): string {
      if (units === "mi") return measure(Math.max(0.1, metres / metresIn.mi), "mile");
      if (metres < 975) return measure(Math.max(1, Math.round(metres / 50)) * 50, "meter");
      return measure(metres / metresIn.km, "kilometer");
    },
  };
}

export type Voice = ReturnType<typeof voice>;

export const Voiced = createContext<Voice | null>(null);
export const useVoice = (): Voice => useContext(Voiced)!;
