// The plain surface. It is shown first, and it stays if the browser has no WebGL.
import { clamp, maxZoom, minZoom, scale, sizeOf, unproject, type Camera, type Point } from "./camera";
import { followGestures } from "./gestures";
import { clusters, type Cluster } from "./grid";
import { dotsInView, paintLand, paintLines, paintNames, paintRings, paintStores } from "./paint";
import { paintStreets } from "./streets/paint";
import { Tiles } from "./streets/tiles";
import { tapMargin, type Scene, type Surface, type SurfaceEvents } from "./surface";

interface CanvasSurface extends Surface {
  /** Resolves when the street tiles in view have come, or one has failed. */
  loaded(): Promise<void>;
  /** Whether a finger or a mouse button is down on it. */
  touched(): boolean;
}

export function createCanvasSurface(host: HTMLElement, scene: Scene, events: SurfaceEvents): CanvasSurface {
  const element = Object.assign(document.createElement("div"), { className: "map-surface" });
  const canvas = Object.assign(document.createElement("canvas"), { className: "plain-map", tabIndex: 0 });
  element.append(canvas);
  host.prepend(element);
  const ctx = canvas.getContext("2d")!;

  let camera: Camera = { x: 0.5, y: 0.5, zoom: 0, ...sizeOf(host) };
  let tiles: Tiles | null = null;
  let grid: { level: number; clusters: Cluster[] } | null = null;
  let [frame, resting] = [0, 0];

  function dots() {
    const level = Math.floor(camera.zoom);
    if (grid?.level !== level) grid = { level, clusters: clusters(scene.stores, level) };
    return dotsInView(camera, grid.clusters);
  }

  const redraw = () => void (frame ||= requestAnimationFrame(draw));
  function draw() {
    frame = 0;
    const [width, height] = [camera.width, camera.height].map((pixels) => Math.round(pixels * devicePixelRatio));
    if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height });
    ctx.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
    Object.assign(ctx, { textAlign: "center", textBaseline: "middle", lineJoin: "round" });
    const sheet = { ctx, camera, scene };
    paintLand(sheet);
    paintNames(sheet);
    if (tiles) paintStreets(sheet, tiles.inView());
    paintRings(sheet);
    paintLines(sheet);
    paintStores(sheet, dots());
  }

  function moveTo(to: Camera) {
    const zoom = clamp(to.zoom, minZoom, maxZoom);
    const half = Math.min(0.5, to.height / 2 / scale(zoom));
    camera = { ...to, x: to.x - Math.floor(to.x), y: clamp(to.y, half, 1 - half), zoom };
    redraw();
    events.move();
    clearTimeout(resting);
    resting = window.setTimeout(() => {
      void tiles?.load();
      events.rest();
    }, 150);
  }

  function tap(at: Point) {
    const miss = (dot: Point & { radius: number }) => Math.hypot(dot.x - at.x, dot.y - at.y) - dot.radius;
    const hit = dots().filter((dot) => miss(dot) <= tapMargin).sort((a, b) => miss(a) - miss(b)).at(0)?.cluster;
    const { ids, lat, lng, n } = scene.stores;
    if (hit && (hit.count > 1 || n)) events.cluster(hit.members.map((i) => ({ lat: lat[i], lng: lng[i] })));
    else events.click({ ...unproject(camera, at), store: hit ? ids[hit.members[0]] : null });
  }

  followGestures(canvas, {
    tap,
    pan(dx, dy) {
      moveTo({ ...camera, x: camera.x - dx / scale(camera.zoom), y: camera.y - dy / scale(camera.zoom) });
    },
    zoom(by, around) {
      const zoom = clamp(camera.zoom + by, minZoom, maxZoom);
      const [dx, dy] = around ? [around.x - camera.width / 2, around.y - camera.height / 2] : [0, 0];
      const shrink = 1 / scale(camera.zoom) - 1 / scale(zoom);
      moveTo({ ...camera, x: camera.x + dx * shrink, y: camera.y + dy * shrink, zoom });
    },
  });
  const pressed = new Set<number>();
  element.addEventListener("pointerdown", (e) => pressed.add(e.pointerId));
  for (const end of ["pointerup", "pointerleave"] as const) {
    element.addEventListener(end, (e) => pressed.delete(e.pointerId));
  }
  const sizes = new ResizeObserver(() => moveTo({ ...camera, ...sizeOf(host) }));
  sizes.observe(host);

  return {
    kind: "canvas", element, canvas, moveTo,
    camera: () => ({ ...camera, ...sizeOf(host) }),
    loaded: async () => tiles?.load(),
    touched: () => pressed.size > 0,
    update({ stores, streets }) {
      if (stores) grid = null;
      if (streets) void (tiles = new Tiles(streets, () => camera, redraw)).load();
      redraw();
    },
    remove() {
      sizes.disconnect();
      tiles?.close();
      cancelAnimationFrame(frame);
      clearTimeout(resting);
      element.remove();
    },
  };
}
