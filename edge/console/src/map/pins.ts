// The views' markers. Labels that would overlap step aside, and a thread leads from each to its place.
import { onScreen, project, toPoint, type Camera, type Point } from "./camera";
import { spread, type Rect } from "./spread";
import type { Marker } from "./world";

/** Pixels between labels. */
const gap = 2;

export class Pins {
  readonly element = Object.assign(document.createElement("div"), { className: "map-pins" });
  private readonly threads = document.createElementNS("http://www.w3.org/2000/svg", "path");
  private readonly layers = new Map<string, Marker[]>();
  private readonly sizes = new ResizeObserver(() => this.arrange());
  private markers: Marker[] = [];
  /** For each moved label: its shift and the end of its thread, both relative to its place. */
  private moved = new Map<Marker, { shift: Point; end: Point }>();

  constructor(private readonly host: HTMLElement, private readonly camera: () => Camera) {
    const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    svg.setAttribute("aria-hidden", "true");
    svg.append(this.threads);
    this.element.append(svg);
  }

  set(layer: string, wanted: Marker[]): void {
    const keep = new Set(wanted.map((m) => m.element));
    for (const { element } of this.layers.get(layer) ?? []) {
      if (keep.has(element)) continue;
      this.sizes.unobserve(element);
      element.remove();
    }
    for (const element of keep) {
      if (element.parentElement === this.element) continue;
      this.element.append(element);
      this.sizes.observe(element);
    }
    this.markers = [...this.layers.set(layer, wanted).values()].flat();
    this.arrange();
  }

  /** Finds room for the labels. It measures elements, so it is not for every frame. */
  arrange(): void {
    const camera = this.camera();
    const at = (m: Marker) => project(camera, toPoint(m));
    const rect = (m: Marker): Rect => {
      const [width, height] = [m.element.offsetWidth + 2 * gap, m.element.offsetHeight + gap];
      return { x: at(m).x - width / 2, y: at(m).y - (m.anchor === "bottom" ? height : height / 2), width, height };
    };
    const labels = this.markers.filter((m) => m.anchor === "bottom" && onScreen(camera, at(m)));
    const corners = [...this.host.querySelectorAll<HTMLElement>(":scope > :not(.map-surface)")].map((e) => ({
      x: e.offsetLeft, y: e.offsetTop, width: e.offsetWidth, height: e.offsetHeight,
    }));
    const rects = labels.map(rect);
    this.moved.clear();
    spread(rects, corners, camera).forEach((shift, i) => {
      const aside = shift.x !== 0 || shift.y !== 0;
      labels[i].element.toggleAttribute("data-aside", aside);
      if (aside) this.moved.set(labels[i], { shift, end: { x: shift.x, y: shift.y - rects[i].height / 2 } });
    });
    this.follow(camera);
  }

  /** Moves the markers with the map. */
  follow(camera: Camera): void {
    let threads = "";
    for (const m of this.markers) {
      const { x, y } = project(camera, toPoint(m));
      const { shift = { x: 0, y: 0 }, end = null } = this.moved.get(m) ?? {};
      const anchor = `translate(-50%, ${m.anchor === "bottom" ? "-100%" : "-50%"})`;
      m.element.style.transform = `translate(${Math.round(x + shift.x)}px, ${Math.round(y + shift.y)}px) ${anchor}`;
      if (end) threads += `M${x} ${y}l${end.x} ${end.y}`;
    }
    this.threads.setAttribute("d", threads);
  }

  remove(): void {
    this.sizes.disconnect();
    this.element.remove();
  }
}
