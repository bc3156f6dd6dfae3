// Finds room for labels that would cover each other.
import type { Point } from "./camera";

/** x and y are the upper left corner. */
export interface Rect extends Point {
  width: number;
  height: number;
}

/** The area that two rectangles share. */
export function overlap(a: Rect, b: Rect): number {
  const width = Math.min(a.x + a.width, b.x + b.width) - Math.max(a.x, b.x);
  const height = Math.min(a.y + a.height, b.y + b.height) - Math.max(a.y, b.y);
  return Math.max(0, width) * Math.max(0, height);
}

const steps = Array.from({ length: 41 }, (_, i) => (i - 20) * 10);
/** Shifts in pixels, the best first. A label points down at its place, so moving up is best. */
const shifts = steps.flatMap((y) => steps.map((x) => ({ x, y, cost: Math.hypot(x, y > 0 ? 2 * y : y) })));
shifts.sort((a, b) => a.cost - b.cost);

/**
 * Returns the shift for each label that keeps it in the frame and off the obstacles and the other labels.
 * Earlier labels choose first. A label that finds no room stays where it is.
 */
export function spread(labels: Rect[], obstacles: Rect[], frame: { width: number; height: number }): Point[] {
  const taken = [...obstacles];
  const free = (r: Rect) =>
    r.x >= 0 && r.y >= 0 && r.x + r.width <= frame.width && r.y + r.height <= frame.height &&
    taken.every((other) => overlap(r, other) === 0);
  return labels.map((label) => {
    const shifted = (by: Point) => ({ ...label, x: label.x + by.x, y: label.y + by.y });
    const shift = shifts.find((by) => free(shifted(by))) ?? shifts[0];
    taken.push(shifted(shift));
    return shift;
  });
}
