// Mouse, fingers and keys on the plain canvas.
import { clamp, type Point } from "./camera";

export interface Gestures {
  /** Drags the map by so many pixels. */
  pan(dx: number, dy: number): void;
  /** Zooms around a pixel, or around the middle. */
  zoom(by: number, around?: Point): void;
  tap(at: Point): void;
}

/** A press that moves fewer pixels is a tap. */
const slop = 6;

export function followGestures(canvas: HTMLCanvasElement, to: Gestures): void {
  const down = new Map<number, Point>();
  let dragged = false;
  const at = (e: MouseEvent) => {
    const box = canvas.getBoundingClientRect();
    return { x: e.clientX - box.left, y: e.clientY - box.top };
  };
  const apart = (a: Point, b: Point) => Math.max(1, Math.hypot(a.x - b.x, a.y - b.y));
  canvas.addEventListener("pointerdown", (e) => {
    if (e.button !== 0) return;
    canvas.setPointerCapture(e.pointerId);
    dragged = down.set(e.pointerId, at(e)).size > 1;
  });
  canvas.addEventListener("pointermove", (e) => {
    const [before, now] = [down.get(e.pointerId), at(e)];
    if (!before || (!dragged && apart(before, now) < slop)) return;
    dragged = true;
    down.set(e.pointerId, now);
    const other = [...down].find(([id]) => id !== e.pointerId)?.[1];
    if (other) to.zoom(Math.log2(apart(now, other) / apart(before, other)), other);
    else to.pan(now.x - before.x, now.y - before.y);
  });
  canvas.addEventListener("pointerup", (e) => down.delete(e.pointerId) && !dragged && to.tap(at(e)));
  canvas.addEventListener("pointercancel", (e) => down.delete(e.pointerId));
  canvas.parentElement!.addEventListener("wheel", (e) => { // over markers too
    e.preventDefault();
    to.zoom(-clamp(e.deltaY / 200, -1, 1), at(e));
  }, { passive: false });

  const keys: Record<string, () => void> = {
    ArrowLeft: () => to.pan(100, 0), ArrowRight: () => to.pan(-100, 0),
    ArrowUp: () => to.pan(0, 100), ArrowDown: () => to.pan(0, -100),
    "+": () => to.zoom(1), "=": () => to.zoom(1), "-": () => to.zoom(-1),
  };
  canvas.addEventListener("keydown", (e) => {
    if (!keys[e.key] || e.ctrlKey || e.metaKey || e.altKey) return;
    e.preventDefault();
    keys[e.key]();
  });
}
