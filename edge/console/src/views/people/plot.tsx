// The parts of a chart of 24 hours. The drawing stretches with its box. The letters are HTML and keep their size.
import type { ComponentChildren } from "preact";
import type { Forecast } from "../../api/types";
import { useVoice } from "../../languages/voice";

/** An expected wait in seconds, x hours from now. */
export interface Point {
  x: number;
  mid: number;
  low: number;
  high: number;
}

export const hoursAhead = (at: string): number => (Date.parse(at) - Date.now()) / 3_600_000;

/** The wait now, then the middle of each hour in which the store is open. */
export function expectation(forecast: Forecast, wait: number | null): Point[] {
  const ahead = forecast.hours
    .filter((h) => h.open !== false)
    .map((h) => ({ x: hoursAhead(h.at) + 0.5, mid: h.wait_s, low: h.wait_low_s, high: h.wait_high_s }));
  return [...(wait === null ? [] : [{ x: 0, mid: wait, low: wait, high: wait }]), ...ahead.filter((p) => p.x > 0)];
}

/** Children are drawn with x in hours from the left edge, where it is `from` o'clock, and y from -1 (top) to 0. */
export function Plot({ from = 0, children }: { from?: number; children: ComponentChildren }) {
  const v = useVoice();
  const ticks = [0, 6, 12, 18].map((hour) => ({ hour, x: (hour - from + 24) % 24 })).filter((t) => t.x < 21);
  return (
    <div class="plot">
      <svg viewBox="0 -1 24 1" preserveAspectRatio="none" aria-hidden="true">{children}</svg>
      {ticks.map((t) => <span key={t.hour} style={{ left: `${t.x / 0.24}%` }}>{v.hour(t.hour)}</span>)}
    </div>
  );
}

/** The expected wait with its likely range. It breaks off while the store is closed. */
export function Band({ points, top, shift = 0 }: { points: Point[]; top: number; shift?: number }) {
  const stretches: Point[][] = [];
  points.forEach((p, i) => (i > 0 && p.x - points[i - 1].x <= 1.6 ? stretches.at(-1)!.push(p) : stretches.push([p])));
  const along = (of: Point[], y: keyof Point) => of.map((p) => `${p.x + shift},${-p[y] / top}`);
  return (
    <>
      {stretches.map((of, i) => (
        <g key={i}>
          <polygon class="band" points={[...along(of, "high"), ...along(of, "low").reverse()].join(" ")} />
          <polyline class="ahead" points={along(of, "mid").join(" ")} />
        </g>
      ))}
    </>
  );
}
