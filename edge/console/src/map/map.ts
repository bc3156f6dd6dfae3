// The map. It starts on a plain canvas, which costs few bytes, and hands over to MapLibre once that has drawn the view.
import { fit, inView, maxZoom, unproject } from "./camera";
import { createCanvasSurface } from "./canvas";
import { createControls } from "./controls";
import { around } from "./geo";
import { loadGL, loadScene } from "./loading";
import { Pins } from "./pins";
import { apartFrom, type Scene, type Surface, type SurfaceEvents } from "./surface";
import { world, type Click, type Line, type WorldMap } from "./world";
import "./map.css";

/** The zoom at which one place is shown. */
const near = 15;
/** Milliseconds. */
const [flight, step] = [900, 250];

export function startMap(host: HTMLElement): WorldMap {
  const page = document.documentElement;
  const life = new AbortController();
  const shades = new Map<string, number>();
  const lines = new Map<string, Line[]>();
  const clicks = new Set<(c: Click) => void>();
  const rests = new Set<() => void>();
  const scene: Scene = {
    theme: page.dataset.theme === "dark" ? "dark" : "light", language: page.lang || "en", units: "km",
    outline: null, land: null, cities: [], streets: null,
    stores: { ids: [], lat: [], lng: [], wait_s: [], open: [] }, shades, lines: [], rings: [],
  };
  const camera = () => shown.camera();
  const events: SurfaceEvents = {
    move() {
      const now = camera();
      pins.follow(now);
      controls.measure(now);
    },
    rest() {
      next?.moveTo(camera(), 0);
      pins.arrange();
      rests.forEach((tell) => tell());
    },
    click: (click) => clicks.forEach((tell) => tell(click)),
    cluster(members) {
      const { zoom } = camera();
      // Where an entry stands for a whole area, its stores are not known yet.
      const to = fit(camera(), around(members), scene.stores.n ? zoom + 2 : apartFrom + 2);
      shown.moveTo({ ...to, zoom: Math.max(to.zoom, zoom + 1) }, flight);
    },
  };

  const plain = createCanvasSurface(host, scene, events);
  let shown: Surface = plain;
  /** MapLibre, while it draws out of sight. */
  let next: Surface | null = null;
  const pins = new Pins(host, camera);
  const zoomBy = (by: number) => shown.moveTo({ ...camera(), zoom: camera().zoom + by }, step);
  const controls = createControls(host, scene, zoomBy);

  function change(changed: Partial<Scene>) {
    if (life.signal.aborted) return;
    Object.assign(scene, changed, { shades });
    shown.update(changed);
    next?.update(changed);
    if (changed.language) controls.label(shown);
    if (changed.streets) controls.credit();
    if (changed.units) controls.measure(camera());
  }

  function present(surface: Surface) {
    const focused = document.activeElement === shown.canvas ? surface.canvas : document.activeElement;
    shown = surface;
    host.dataset.surface = surface.kind;
    surface.element.inert = false;
    surface.canvas.after(pins.element);
    surface.canvas.setAttribute("role", "application");
    surface.canvas.addEventListener("keydown", (e) => {
      const c = camera();
      if (e.key === "Enter") events.click({ ...unproject(c, { x: c.width / 2, y: c.height / 2 }), store: null });
    });
    controls.label(surface);
    if (focused instanceof HTMLElement && host.contains(focused)) focused.focus({ preventScroll: true });
  }

  async function improve() {
    await loadScene(change, plain.loaded, life.signal);
    const module = await loadGL();
    if (!module || life.signal.aborted) return;
    const gl = (next = module.createGLSurface(host, scene, camera()));
    await gl.drawn;
    while (plain.touched() && !life.signal.aborted) await new Promise(requestAnimationFrame);
    if (life.signal.aborted) return;
    const view = camera();
    next = null;
    present(gl);
    plain.remove();
    gl.listen(events);
    gl.moveTo(view, 0);
  }

  const home = (milliseconds: number) => shown.moveTo(fit(camera(), world, maxZoom, 10), milliseconds);
  const languages = new MutationObserver(() => change({ language: page.lang || "en" }));
  languages.observe(page, { attributeFilter: ["lang"] });
  controls.credit();
  present(plain);
  home(0);
  improve().catch((e) => console.warn("the map stays plain:", e));

  return {
    get kind() {
      return shown.kind;
    },
    setStores(stores) {
      shades.clear();
      change({ stores });
    },
    setShades(changed) {
      changed.forEach((shade, id) => shades.set(id, shade));
      change({ shades: changed });
    },
    setMarkers: (layer, markers) => pins.set(layer, markers),
    setLines: (layer, wanted) => change({ lines: [...lines.set(layer, wanted).values()].flat() }),
    setRings: (rings) => change({ rings }),
    setTheme: (theme) => change({ theme }),
    setUnits: (units) => change({ units }),
    box: () => inView(camera()),
    zoom: () => camera().zoom,
    show(places, { maxZoom = near, instant = false } = {}) {
      if (places.length > 0) shown.moveTo(fit(camera(), around(places), maxZoom), instant ? 0 : flight);
    },
    home: () => home(flight),
    onClick(tell) {
      clicks.add(tell);
      return () => void clicks.delete(tell);
    },
    onRest(tell) {
      rests.add(tell);
      tell();
      return () => void rests.delete(tell);
    },
    addCorner(element) {
      host.append(element);
      return () => element.remove();
    },
    remove() {
      life.abort();
      languages.disconnect();
      for (const part of [pins, controls, shown, next]) part?.remove();
    },
  };
}
