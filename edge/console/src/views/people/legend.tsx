import { createPortal } from "preact/compat";
import { useEffect, useState } from "preact/hooks";
import { useVoice } from "../../languages/voice";
import { unknownWait, waitStops } from "../../map/colours";
import type { WorldMap } from "../../map/world";

/** What the colours mean, on the map. */
export function Legend({ map, live }: { map: WorldMap; live: number }) {
  const { say, count, duration } = useVoice();
  const [host] = useState(() => {
    const element = document.createElement("div");
    element.className = "legend";
    return element;
  });
  useEffect(() => map.addCorner(host), [map, host]);
  return createPortal(
    <>
      <span class="legend-title">{say("shop.wait")}</span>
      <svg class="legend-bar" viewBox="0 0 150 8" preserveAspectRatio="none" aria-hidden="true">
        <defs>
          <linearGradient id="waits">
            {waitStops.map(([s, colour]) => (
              <stop key={s} offset={s / waitStops[waitStops.length - 1][0]} stop-color={colour} />
            ))}
          </linearGradient>
        </defs>
        <rect width="150" height="8" rx="4" fill="url(#waits)" />
      </svg>
      <span class="legend-ends">
        <span>0</span>
        <span>{duration(540)}</span>
        <span>{duration(1080)}+</span>
      </span>
      <span class="legend-other">
        <svg viewBox="0 0 10 10" width="10" height="10" aria-hidden="true">
          <circle cx="5" cy="5" r="5" fill={unknownWait} />
        </svg>
        {say("legend.unknown")}
      </span>
      <span class="legend-other">
        <svg viewBox="0 0 10 10" width="10" height="10" aria-hidden="true">
          <circle cx="5" cy="5" r="3.750" fill="none" stroke={unknownWait} stroke-width="2.500" />
        </svg>
        {say("legend.usual")}
      </span>
      {live > 0 ? <span class="legend-live">{say("legend.live", { n: count(live) })}</span> : null}
    </>,
    host,
  );
}
