// The style for MapLibre: the built-in base map, streets on top of it, then what the views show.
import type * as maplibregl from "maplibre-gl";
import type { FeatureCollection } from "geojson";
import { palettes, unknownWait, waitStops } from "./colours";
import { linear, streetStyle } from "./streets/style";
import { apartFrom, clusterRadius, clusterReach, storeRadius, type Scene } from "./surface";
import { closed, usual } from "./world";

const empty: FeatureCollection<never> = { type: "FeatureCollection", features: [] };
const font = ["system-ui", "sans-serif"];

type Expression = maplibregl.ExpressionSpecification;

/** The colour of an expression that gives a shade. */
const coloured = (wait: Expression): Expression =>
  [
    "case", ["<", wait, 0], unknownWait, ["interpolate", ["linear"], wait, ...waitStops.flat()],
  ] as unknown as Expression;

const storeShade: Expression = ["coalesce", ["feature-state", "shade"], ["get", "shade"]];
const clusterWait: Expression = [
  "case",
  ["!", ["has", "known"]], ["get", "shade"],
  [">", ["get", "known"], 0], ["/", ["get", "sum"], ["get", "known"]],
  -1,
];
const clusterText: Expression = [
  "case",
  ["<", ["get", "n"], 1000], ["to-string", ["get", "n"]],
  ["<", ["get", "n"], 10000], ["concat", ["/", ["round", ["/", ["get", "n"], 100]], 10], "k"],
  ["<", ["get", "n"], 1e6], ["concat", ["round", ["/", ["get", "n"], 1000]], "k"],
  ["concat", ["/", ["round", ["/", ["get", "n"], 1e5]], 10], "M"],
];

export function style({ theme, language, streets: archive }: Scene): maplibregl.StyleSpecification {
  const c = palettes[theme];
  const streets = archive && streetStyle(archive, c, language);
  return {
    ...streets,
    version: 8,
    transition: { duration: 200, delay: 0 },
    sources: {
      ...streets?.sources,
      land: { type: "geojson", data: empty, tolerance: 0.3, maxzoom: 8 },
      borders: { type: "geojson", data: empty, tolerance: 0.3, maxzoom: 8 },
      labels: { type: "geojson", data: empty, maxzoom: 6 },
      cities: { type: "geojson", data: empty, maxzoom: 8 },
      rings: { type: "geojson", data: empty, tolerance: 0 },
      lines: { type: "geojson", data: empty },
      stores: {
        type: "geojson", data: empty, promoteId: "id", maxzoom: 12,
        cluster: true, clusterRadius: clusterReach, clusterMaxZoom: apartFrom - 1,
        clusterProperties: {
          n: ["+", ["get", "n"]],
          sum: ["+", ["*", ["get", "n"], ["max", ["get", "shade"], 0]]],
          known: ["+", ["case", [">=", ["get", "shade"], 0], ["get", "n"], 0]],
        },
      },
    },
    layers: [
      { id: "sea", type: "background", paint: { "background-color": c.sea } },
      { id: "land", type: "fill", source: "land", paint: { "fill-color": c.land, "fill-outline-color": c.border } },
      {
        id: "borders",
        type: "line",
        source: "borders",
        paint: { "line-color": c.border, "line-width": ["interpolate", ["linear"], ["zoom"], 1, 0.6, 6, 1.4] },
      },
      {
        id: "labels", type: "symbol", source: "labels", minzoom: 2,
        filter: [
          ">", ["get", "size"], ["interpolate", ["exponential", 0.5], ["zoom"], 2, 40, 5, 1, 7, 0],
        ] as unknown as maplibregl.FilterSpecification,
        layout: {
          "text-field": ["get", "name"],
          "text-font": font,
          "text-size": 12,
          "text-letter-spacing": 0.06,
          "symbol-sort-key": ["-", 0, ["get", "size"]],
          "text-max-width": 7,
        },
        paint: { "text-color": c.label, "text-halo-color": c.halo, "text-halo-width": 1.2 },
      },
      {
        id: "cities", type: "symbol", source: "cities", minzoom: 3.5,
        filter: [
          "any", [">", ["get", "size"], ["step", ["zoom"], 5000, 4.5, 2000, 5.5, 700, 6.5, 300, 7.5, 100]],
          ["all", ["get", "capital"], [">=", ["zoom"], 4.5]],
        ] as unknown as maplibregl.FilterSpecification,
        layout: {
          "text-field": ["get", "name"],
          "text-font": font,
          "text-size": ["interpolate", ["linear"], ["get", "size"], 100, 11, 3000, 14],
          "symbol-sort-key": ["-", 0, ["get", "size"]],
          "text-padding": 6,
          "text-max-width": 8,
          "text-anchor": "top",
          "text-offset": [0, 0.9],
        },
        paint: { "text-color": c.city, "text-halo-color": c.halo, "text-halo-width": 1.4 },
      },
      ...(streets?.layers ?? []),
      {
        id: "rings",
        type: "line",
        source: "rings",
        paint: { "line-color": c.label, "line-width": 1, "line-opacity": 0.55, "line-dasharray": [3, 4] },
      },
      {
        id: "ring-labels", type: "symbol", source: "rings", filter: ["has", "label"],
        layout: { "text-field": ["get", "label"], "text-font": font, "text-size": 11, "text-padding": 0 },
        paint: { "text-color": c.city, "text-halo-color": c.halo, "text-halo-width": 2 },
      },
      {
        id: "lines", type: "line", source: "lines", filter: ["!", ["get", "dashed"]], layout: { "line-cap": "round" },
        paint: { "line-color": ["get", "colour"], "line-width": ["get", "width"], "line-opacity": 0.85 },
      },
      {
        id: "lines-dashed", type: "line", source: "lines", filter: ["get", "dashed"],
        paint: {
          "line-color": ["get", "colour"],
          "line-width": ["get", "width"],
          "line-dasharray": [2, 2],
          "line-opacity": 0.85,
        },
      },
      {
        id: "clusters", type: "circle", source: "stores", filter: [">", ["get", "n"], 1],
        paint: {
          "circle-color": coloured(clusterWait),
          "circle-radius": linear(clusterRadius, ["log10", ["get", "n"]]),
          "circle-opacity": 0.9, "circle-stroke-width": 2, "circle-stroke-color": c.ring, "circle-stroke-opacity": 0.8,
        },
      },
      {
        id: "cluster-counts", type: "symbol", source: "stores", filter: [">", ["get", "n"], 1],
        layout: {
          "text-field": clusterText,
          "text-font": font,
          "text-size": ["interpolate", ["linear"], ["log10", ["get", "n"]], 0, 10, 2, 12, 4, 15],
          "text-allow-overlap": true,
          "text-ignore-placement": true,
        },
        paint: { "text-color": c.clusterInk },
      },
      {
        id: "stores", type: "circle", source: "stores", filter: ["==", ["get", "n"], 1],
        paint: {
          "circle-color": ["case", ["==", storeShade, usual], c.ring, coloured(storeShade)],
          "circle-radius": linear(storeRadius),
          "circle-opacity": ["case", ["==", storeShade, closed], 0.45, 1],
          "circle-stroke-width": [
            "interpolate", ["linear"], ["zoom"],
            4, ["case", ["==", storeShade, usual], 1.5, 0.8],
            12, ["case", ["==", storeShade, usual], 3, 2],
          ],
          "circle-stroke-color": ["case", ["==", storeShade, usual], unknownWait, c.ring],
        },
      },
    ],
  };
}
