// The 168 hours of a store's week, and when it is busiest.
import type { Stats, WeekHour } from "../../api/types";
import { useVoice } from "../../languages/voice";
import { waitColour } from "../../map/colours";
import { days, localTime } from "./past";
import { Plot } from "./plot";

export function Week({ stats }: { stats: Stats }) {
  const v = useVoice();
  const { day, hour } = localTime(Date.now(), stats.timezone);
  const busiest = stats.busiest.find((h) => (h.mean_wait_s ?? 0) >= 30);
  const time = (h: WeekHour) =>
    v.say("time.on_day", { day: v.weekday(days.indexOf(h.day), "long"), time: v.hour(h.hour) });
  const cell = (h: WeekHour, i: number) => {
    const wait = h.open === false ? null : h.mean_wait_s;
    const said = wait === null ? v.say(h.open === false ? "line.closed" : "line.unknown") : v.duration(wait);
    return (
      <rect key={i} class={i === 24 * day + Math.floor(hour) ? "this" : undefined} x={(i % 24) + 0.05} width="0.9"
        y={(Math.floor(i / 24) + 0.05) / 7 - 1} height={0.9 / 7} rx="0.16" ry="0.02"
        fill={wait === null ? "var(--raised)" : waitColour(wait)} opacity={wait !== null && wait < 15 ? 0.3 : 1}>
        <title>{`${time(h)}: ${said}`}</title>
      </rect>
    );
  };
  return (
    <>
      <div class="week" aria-hidden="true">
        <div class="plot-side">{days.map((d, i) => <span key={d}>{v.weekday(i, "short")}</span>)}</div>
        <Plot>{stats.hours.map(cell)}</Plot>
      </div>
      {busiest && (
        <p class="small">{v.say("shop.busiest", { wait: v.duration(busiest.mean_wait_s!), time: time(busiest) })}</p>
      )}
    </>
  );
}
