// Today at a glance: the usual wait of each hour, and what is expected from now on.
import { useVoice } from "../../languages/voice";
import { waitColour } from "../../map/colours";
import { localTime, type Past } from "./past";
import { Band, expectation, Plot } from "./plot";

export function Today({ stats, forecast, wait }: Past & { wait: number | null }) {
  const v = useVoice();
  const { day, hour } = localTime(Date.now(), stats.timezone);
  const usual = stats.hours
    .slice(24 * day, 24 * day + 24)
    .flatMap((h) => (h.open === false || h.mean_wait_s === null ? [] : { hour: h.hour, wait: h.mean_wait_s }));
  const points = expectation(forecast, wait).filter((p) => hour + p.x <= 24);
  if (usual.length < 2 && points.length < 2) return null;

  const top = 1.1 * Math.max(120, ...usual.map((h) => h.wait), ...points.map((p) => p.high));
  const [busiest] = [...usual].sort((a, b) => b.wait - a.wait);
  const label = busiest
    ? v.say("shop.busiest", { wait: v.duration(busiest.wait), time: v.hour(busiest.hour) })
    : v.say("shop.no_day");
  return (
    <div class="today" role="img" aria-label={`${v.say("shop.day", { day: v.weekday(day, "long") })}. ${label}`}>
      <Plot>
        {usual.map((h) => (
          <rect key={h.hour} x={h.hour + 0.1} width="0.8" y={-Math.max(0.03, h.wait / top)} height="2" rx="0.1"
            ry="0.04" fill={waitColour(h.wait)} opacity={h.hour + 1 <= hour ? 0.35 : 0.7} />
        ))}
        <Band points={points} top={top} shift={hour} />
        <path class="now" d={`M${hour} -1V0`} />
      </Plot>
    </div>
  );
}
