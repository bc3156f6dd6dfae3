// The waits of the next 24 hours. Below the chart is the best hour, or the one that is pointed at.
import { useState } from "preact/hooks";
import type { Forecast, ForecastHour } from "../../api/types";
import { useVoice } from "../../languages/voice";
import { expected, likely } from "../../ui/line";
import { localTime } from "./past";
import { Band, expectation, hoursAhead, Plot } from "./plot";

export function Outlook({ forecast, wait }: { forecast: Forecast; wait: number | null }) {
  const v = useVoice();
  const [pointed, point] = useState<ForecastHour | null>(null);
  const minutes = (h: ForecastHour) => Math.round(h.wait_s / 60); // of equal hours, the earliest wins
  const [best] = forecast.hours.filter((h) => h.open !== false).sort((a, b) => minutes(a) - minutes(b));
  if (!best) return <p class="soft small">{v.say("shop.closed")}</p>;

  const points = expectation(forecast, wait);
  const top = Math.ceil(Math.max(180, ...points.map((p) => p.high)) / 120) * 120;
  const h = pointed ?? best;
  const local = localTime(Date.parse(h.at), forecast.timezone);
  const time = v.say("time.on_day", { day: v.weekday(local.day, "long"), time: v.hour(local.hour) });
  const then = h.open === false
    ? [v.say("line.closed")]
    : [expected(v, h.wait_s, h.wait_high_s), likely(v, h.wait_low_s, h.wait_high_s)];
  return (
    <>
      <div class="outlook" aria-hidden="true" onMouseLeave={() => point(null)}>
        <div class="plot-side">{[top, top / 2].map((s) => <span key={s}>{v.duration(s)}</span>)}</div>
        <Plot from={localTime(Date.now(), forecast.timezone).hour}>
          <path class="grid" d="M0 -1H24M0 -.5H24" />
          <Band points={points} top={top} />
          <path class="now" d={`M${hoursAhead(h.at) + 0.5} -1V0`} />
          {forecast.hours.map((hour) => (
            <rect key={hour.at} x={hoursAhead(hour.at)} y="-1" width="1" height="1" fill="transparent"
              onPointerEnter={() => point(hour)} />
          ))}
        </Plot>
      </div>
      <p class="small">
        {pointed ? [time, ...then].filter(Boolean).join(" · ") : v.say("store.quietest", { time, wait: then[0] })}
      </p>
    </>
  );
}
