// The surface by MapLibre GL. It cuts tiles and clusters stores in a worker.
import * as maplibregl from "maplibre-gl";
import workerURL from "maplibre-gl/dist/maplibre-gl-worker.mjs?url";
import type { Feature, Point, Position } from "geojson";
import type { Place } from "../api/types";
import { maxZoom, minZoom, sizeOf, toLat, toLng, toPoint, type Camera } from "./camera";
import { themeColour } from "./colours";
import { arrowhead, bow, circle, wrap } from "./geo";
import { countryNames } from "./land";
import { feedStreets } from "./streets/feed";
import { style } from "./style";
import { tapMargin, type Scene, type Surface, type SurfaceEvents } from "./surface";
import { shadeAt, type Line, type Ring, type Stores } from "./world";

maplibregl.setWorkerUrl(workerURL);

interface GLSurface extends Surface {
  /** Resolves when it has drawn the whole view. */
  drawn: Promise<unknown>;
  listen(events: SurfaceEvents): void;
}

const dots = ["stores", "clusters"];
const view = (c: Camera) => ({ center: { lng: toLng(c.x), lat: toLat(c.y) }, zoom: c.zoom });

/** The surface starts hidden. The scene must have its streets by now, if there are any. */
export function createGLSurface(host: HTMLElement, scene: Scene, camera: Camera): GLSurface {
  const element = Object.assign(document.createElement("div"), { className: "map-surface", inert: true });
  host.prepend(element);
  const map = new maplibregl.Map({
    container: element, style: style(scene), ...view(camera), minZoom, maxZoom,
    dragRotate: false, pitchWithRotate: false, touchPitch: false, attributionControl: false, fadeDuration: 150,
  });
  map.touchZoomRotate.disableRotation();
  map.keyboard.disableRotation();
  map.on("error", (e) => console.error("map:", e.error?.message ?? e));
  if (scene.streets) feedStreets(map, scene.streets);

  let styled = false;
  map.on("webglcontextlost", () => (styled = false));
  map.on("style.load", () => {
    styled = true;
    update(map, scene, scene);
  });
  const canvas = map.getCanvas();
  return {
    kind: "gl", element, canvas,
    drawn: new Promise((done) => map.once("load", done)),
    camera: () => ({ ...toPoint(map.getCenter()), zoom: map.getZoom(), ...sizeOf(host) }),
    moveTo: (to, duration) => void (duration > 0 ? map.flyTo({ ...view(to), duration }) : map.jumpTo(view(to))),
    update: (changed) => void (styled && update(map, scene, changed)),
    listen(events) {
      map.on("move", events.move);
      map.on("moveend", events.rest);
      map.on("click", (e) => void (e.originalEvent.target === canvas && tap(e, scene, events)));
      map.on("mouseenter", dots, () => (canvas.style.cursor = "pointer"));
      map.on("mouseleave", dots, () => (canvas.style.cursor = ""));
    },
    remove() {
      map.remove();
      element.remove();
    },
  };
}

async function tap({ target: map, point: at, lngLat }: maplibregl.MapMouseEvent, scene: Scene, events: SurfaceEvents) {
  const place = (f: Pick<Feature, "geometry">): Place => {
    const [lng, lat] = (f.geometry as Point).coordinates;
    return { lng, lat };
  };
  const within = (pixels: number) =>
    map.queryRenderedFeatures([[at.x - pixels, at.y - pixels], [at.x + pixels, at.y + pixels]], { layers: dots }).at(0);
  const hit = within(1) ?? within(tapMargin);
  if (hit?.properties.cluster) {
    const leaves = source(map, "stores").getClusterLeaves(hit.properties.cluster_id, Infinity, 0);
    events.cluster((await leaves.catch(() => [hit])).map(place)); // it fails if the stores have just been replaced
  } else if (hit && scene.stores.n) {
    events.cluster([place(hit)]);
  } else {
    events.click({ lat: lngLat.lat, lng: wrap(lngLat.lng), store: hit ? String(hit.properties.id) : null });
  }
}

const source = (map: maplibregl.Map, id: string) => map.getSource(id) as maplibregl.GeoJSONSource;

function update(map: maplibregl.Map, scene: Scene, changed: Partial<Scene>): void {
  const set = (id: string, features: Feature[]) => source(map, id).setData({ type: "FeatureCollection", features });
  const named = (p: Place) => point([p.lng, p.lat], p);
  if (changed.land) {
    set("land", changed.land.countries.features);
    set("borders", [changed.land.borders]);
  }
  if (changed.cities) set("cities", changed.cities.map(named));
  if (changed.outline || changed.language) set("labels", countryNames(scene.outline, scene.language).map(named));
  if (changed.stores) {
    map.removeFeatureState({ source: "stores" });
    set("stores", storeFeatures(changed.stores));
  }
  changed.shades?.forEach((shade, id) => map.setFeatureState({ source: "stores", id }, { shade }));
  if (changed.rings) set("rings", changed.rings.flatMap(ringFeatures));
  if (changed.lines || changed.theme) set("lines", scene.lines.flatMap(lineFeatures));
  if (!changed.theme && !changed.language) return;
  for (const layer of style(scene).layers) { // MapLibre skips values that are unchanged
    for (const [name, value] of Object.entries(layer.paint ?? {})) {
      map.setPaintProperty(layer.id, name as never, value as never);
    }
    if (layer.type === "symbol") map.setLayoutProperty(layer.id, "text-field", layer.layout?.["text-field"]);
  }
}

const point = (coordinates: Position, properties: object): Feature =>
  ({ type: "Feature", properties, geometry: { type: "Point", coordinates } });
const line = (coordinates: Position[], properties: object): Feature =>
  ({ type: "Feature", properties, geometry: { type: "LineString", coordinates } });

const storeFeatures = (s: Stores): Feature[] =>
  s.ids.map((id, i) => point([s.lng[i], s.lat[i]], { id, n: s.n?.[i] ?? 1, shade: shadeAt(s, i) }));

function ringFeatures(ring: Ring): Feature[] {
  const points = circle(ring, ring.metres);
  return [line(points, {}), point(points[0], { label: ring.label })];
}

function lineFeatures(l: Line): Feature[] {
  const solid = { colour: themeColour(l.colour), width: l.width, dashed: false };
  const points = bow(l.from, l.to);
  const wings = l.arrow ? arrowhead(points) : [];
  return [line(points, { ...solid, dashed: Boolean(l.dashed) }), ...wings.map((wing) => line(wing, solid))];
}
