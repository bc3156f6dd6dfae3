// Turns layers.ts into a style for MapLibre.
import type { ExpressionSpecification as Expression, LayerSpecification, StyleSpecification } from "maplibre-gl";
import type { Stops } from "../camera";
import type { Palette } from "../colours";
import type { Archive } from "./archive";
import { afterLatin, kindKeys, layers, nameKeys, rankKeys, tunnel, type Layer } from "./layers";

/** The node's font files. MapLibre loads one when a name needs it. Other scripts use the device's fonts. */
const subsets = {
  latin: ["U+0020-00FF", "U+0131", "U+0152-0153", "U+2013-2014", "U+2018-201E"],
  vietnamese: ["U+01A0-01A1", "U+01AF-01B0", "U+1EA0-1EF9"],
  "latin-ext": ["U+0100-02BA", "U+1E00-1E9F"],
  greek: ["U+0370-03FF"],
  cyrillic: ["U+0400-045F", "U+0490-0491"],
};

export const linear = (stops: Stops, input: Expression = ["zoom"]): Expression =>
  ["interpolate", ["linear"], input, ...stops.flat()];

const first = (keys: string[], otherwise: string | number): Expression =>
  ["coalesce", ...keys.map((key): Expression => ["get", key]), otherwise];

const among = (keys: string[], values: string[]): Expression =>
  ["in", ["to-string", first(keys, "")], ["literal", values]];

export function streetStyle({ info, from }: Archive, c: Palette, language: string): StyleSpecification {
  const { latin, other } = nameKeys(language);
  const isLatin: Expression = ["<", ["to-string", ["get", "name"]], afterLatin];
  const name: Expression = ["case", isLatin, first(latin, ""), first(other, "")];
  const files = Object.entries(subsets).map(([subset, ranges]) => ({
    url: new URL(`streets/fonts/noto-sans-${subset}.woff2`, document.baseURI).href, "unicode-range": ranges,
  }));
  const tiles = ["streets://tile/{z}/{x}/{y}"]; // see feed.ts
  const paint = { "fill-color": c.land, "fill-antialias": false };
  return {
    version: 8,
    "font-faces": { "Noto Sans": files },
    sources: { streets: { type: "vector", tiles, bounds: info.bounds, minzoom: from, maxzoom: info.max_zoom } },
    layers: [
      { id: "ground", type: "fill", source: "streets", "source-layer": "ground", paint },
      ...layers(info.schema).map((layer) => translate(layer, c, name)),
    ],
  };
}

function translate(layer: Layer, c: Palette, name: Expression): LayerSpecification {
  const shape = { area: "Polygon", line: "LineString", along: "LineString", name: "Point" }[layer.draw];
  const filter: Expression = [
    "all",
    ["in", ["geometry-type"], ["literal", [shape, `Multi${shape}`]]],
    layer.kinds.length === 0 || among(kindKeys, layer.kinds),
    layer.tunnels || ["!", among(tunnel.keys, tunnel.values)],
  ];
  const common = {
    id: layer.id, source: "streets", "source-layer": layer.source, minzoom: layer.from, maxzoom: layer.until, filter,
  };
  const colour = c[layer.colour];
  switch (layer.draw) {
    case "area":
      return { ...common, type: "fill", paint: { "fill-color": colour } };
    case "line":
      return {
        ...common, type: "line", layout: { "line-cap": "round", "line-join": "round" },
        paint: { "line-color": colour, "line-width": linear(layer.size) },
      };
    default:
      return {
        ...common, type: "symbol",
        layout: {
          "text-field": name, "text-font": ["Noto Sans", "system-ui"], "text-size": linear(layer.size),
          ...(layer.draw === "along"
            ? { "symbol-placement": "line", "symbol-spacing": 350 }
            : { "symbol-sort-key": ["to-number", first(rankKeys, 99)], "text-max-width": 8, "text-padding": 10 }),
        },
        paint: { "text-color": colour, "text-halo-color": c.halo, "text-halo-width": 1.4 },
      };
  }
}
