// The built-in base map: the countries of Natural Earth and the larger cities of GeoNames.
import type { Feature, FeatureCollection, MultiLineString, MultiPolygon, Polygon, Position } from "geojson";
import { feature, mesh } from "topojson-client";
import type { GeometryCollection, Topology } from "topojson-specification";
import type { Place } from "../api/types";

/** Only outline.json has codes (ISO 3166), and not for disputed areas. */
type Country = { name: string; code?: string };
export type LandFile = Topology<{ countries: GeometryCollection<Country> }>;
export type CitiesFile = [name: string, lat: number, lng: number, thousands: number, capital?: 1][];

/** Size is the area in square degrees. */
type Label = Country & Place & { size: number };
/** Size is in thousands of people. */
export type City = Place & { name: string; size: number; capital: boolean };

export interface Land {
  countries: FeatureCollection<Polygon | MultiPolygon, Country>;
  borders: Feature<MultiLineString>;
  /** The largest first. */
  labels: Label[];
}

export const readCities = (file: CitiesFile): City[] =>
  file.map(([name, lat, lng, size, capital]) => ({ name, lat, lng, size, capital: capital === 1 }));

export function readLand(topology: LandFile): Land {
  const countries = feature(topology, topology.objects.countries) as Land["countries"];
  for (const { geometry: g } of countries.features) {
    g.coordinates = (
      g.type === "Polygon" ? g.coordinates.map(whole) : g.coordinates.map((polygon) => polygon.map(whole))
    ) as typeof g.coordinates;
  }
  const borders = mesh(topology, topology.objects.countries as never, (a, b) => a !== b);
  borders.coordinates = borders.coordinates.map(unbroken);
  return {
    countries,
    borders: { type: "Feature", properties: {}, geometry: borders },
    labels: countries.features.map(label).sort((a, b) => b.size - a.size),
  };
}

/** The countries' labels in a language. The browser knows their names. */
export function countryNames(land: Land | null, language: string): Label[] {
  const names = new Intl.DisplayNames(language, { type: "region" });
  return (land?.labels ?? []).map((l) => ({ ...l, name: (l.code && names.of(l.code)) || l.name }));
}

/** Unwraps a line's longitudes, so that they continue past 180 degrees without a jump. */
function unbroken(line: Position[]): Position[] {
  let last = line[0][0];
  return line.map(([lng, lat]) => [(last = lng + 360 * Math.round((last - lng) / 360)), lat]);
}

/** Like unbroken, for the outline of an area. An outline around a pole is closed at the pole. */
function whole(ring: Position[]): Position[] {
  const out = unbroken(ring);
  const [first, last] = [out[0], out[out.length - 1]];
  if (Math.abs(last[0] - first[0]) < 1) return out;
  const pole = first[1] < 0 ? -90 : 90;
  return [...out, [last[0], pole], [first[0], pole], first];
}

/** A country's label is in the middle of its largest part. */
function label({ geometry: g, properties }: Land["countries"]["features"][number]): Label {
  const parts = (g.type === "Polygon" ? [g.coordinates] : g.coordinates).map((polygon) => centroid(polygon[0]));
  const { area, at } = parts.reduce((a, b) => (a.area >= b.area ? a : b));
  return { ...properties, size: area, lng: at[0], lat: at[1] };
}

function centroid(ring: Position[]): { area: number; at: Position } {
  let area = 0;
  let x = 0;
  let y = 0;
  for (let i = 0; i + 1 < ring.length; i++) {
    const [x0, y0] = ring[i];
    const [x1, y1] = ring[i + 1];
    const cross = x0 * y1 - x1 * y0;
    area += cross;
    x += (x0 + x1) * cross;
    y += (y0 + y1) * cross;
  }
  return area === 0 ? { area: 0, at: ring[0] } : { area: Math.abs(area / 2), at: [x / (3 * area), y / (3 * area)] };
}
