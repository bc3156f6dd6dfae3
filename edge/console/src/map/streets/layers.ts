// The style of the streets: what is drawn, in which order, and where each schema keeps it. Both surfaces read this.
import type { Stops } from "../camera";
import type { Palette } from "../colours";

export type Schema = "protomaps" | "openmaptiles";

/** A layer of the tiles, then the kinds of its features to take, separated by spaces. Without kinds, all are taken. */
type Selector = string;

export interface Layer {
  id: string;
  source: string;
  kinds: string[];
  /** Whether tunnels are drawn too. They get only a road's grey edge, so nobody takes them for streets. */
  tunnels: boolean;
  /** "along" writes names along lines, "name" at points. */
  draw: "area" | "line" | "along" | "name";
  colour: keyof Palette;
  /** The width of a line or the size of a text in pixels, by zoom. */
  size: Stops;
  /** It is shown from this zoom to below `until`. */
  from: number;
  until: number;
}

/** A feature's kind is the first of these that it has: Protomaps 4, Protomaps 3, OpenMapTiles and its borders. */
export const kindKeys = ["kind", "pmap:kind", "class", "admin_level"];
/** A tunnel has one of these keys with one of these values. */
export const tunnel = { keys: ["is_tunnel", "pmap:level", "brunnel"], values: ["true", "-1", "tunnel"] };
/** The property that orders names. The lowest is the most important. */
export const rankKeys = ["min_zoom", "pmap:min_zoom", "rank"];

const green = "park garden grass meadow forest wood scrub cemetery golf_course pitch recreation_ground village_green";

/** Protomaps first, then OpenMapTiles. */
const features = {
  green: [`landuse ${green}`, "landcover grass wood"],
  moreGreen: [`natural ${green}`, "landuse cemetery pitch"],
  water: ["water", "water"],
  rivers: ["water river canal", "waterway river canal"],
  buildings: ["buildings", "building"],
  paths: ["roads path other", "transportation path track service"],
  rails: ["roads rail", "transportation rail"],
  minor: ["roads minor_road", "transportation minor"],
  major: ["roads major_road medium_road", "transportation trunk primary secondary tertiary"],
  highways: ["roads highway", "transportation motorway"],
  borders: ["boundaries country", "boundary 2"],
  pathNames: ["roads path other", "transportation_name path"],
  minorNames: ["roads minor_road", "transportation_name minor"],
  majorNames: ["roads major_road medium_road", "transportation_name trunk primary secondary tertiary"],
  stations: ["pois station", "poi railway"],
  quarters: ["places macrohood neighbourhood", "place suburb quarter neighbourhood"],
  towns: ["places locality", "place city town village"],
  countries: ["places country", "place country"],
} satisfies Record<string, [Selector, Selector]>;

type Row = [keyof typeof features, Layer["draw"], Layer["colour"], from: number, size?: Stops, until?: number];

const minor: Stops = [[11, 0.4], [13, 1.2], [15, 4], [17, 12]];
const major: Stops = [[7, 0.5], [11, 1.4], [13, 3], [15, 7], [17, 18]];
const highway: Stops = [[5, 0.5], [11, 2], [13, 3.5], [15, 7], [17, 18]];
const edged = (road: Stops): Stops => road.map(([zoom, width]) => [zoom, width + 1.4]);

const rows: Row[] = [
  ["green", "area", "green", 8],
  ["moreGreen", "area", "green", 8],
  ["water", "area", "sea", 0],
  ["rivers", "line", "sea", 9, [[9, 0.7], [17, 4]]],
  ["buildings", "area", "building", 14],
  ["paths", "line", "kerb", 14, [[14, 0.6], [17, 2]]],
  ["rails", "line", "border", 11, [[11, 0.5], [17, 1.2]]],
  ["minor", "line", "kerb", 12, edged(minor)],
  ["major", "line", "kerb", 8, edged(major)],
  ["minor", "line", "road", 12, minor],
  ["major", "line", "mainRoad", 8, major],
  ["highways", "line", "kerb", 9, edged(highway)],
  ["highways", "line", "highway", 5, highway],
  ["borders", "line", "border", 0, [[1, 0.6], [6, 1.4]]],
  ["rivers", "along", "waterName", 12, [[12, 11], [17, 14]]],
  ["pathNames", "along", "streetName", 15.5, [[15, 10], [17, 12]]],
  ["minorNames", "along", "streetName", 14, [[14, 10], [17, 13]]],
  ["majorNames", "along", "streetName", 12, [[12, 10], [17, 14]]],
  ["stations", "name", "waterName", 15, [[15, 11], [17, 12]]],
  ["quarters", "name", "city", 12, [[12, 11], [16, 14]], 16],
  ["towns", "name", "city", 3, [[3, 11], [12, 15]], 14],
  ["countries", "name", "label", 1, [[1, 11], [6, 14]], 7],
];

/** From the bottom to the top. Of two names that collide, the upper one stays. */
export function layers(schema: Schema): Layer[] {
  return rows.map(([what, draw, colour, from, size = [], until = 24]) => {
    const [source, ...kinds] = features[what][schema === "protomaps" ? 0 : 1].split(" ");
    return {
      id: `${what}-${draw}-${colour}`, source, kinds, tunnels: colour === "kerb", draw, colour, size, from, until,
    };
  });
}

/** Names that sort before this one start with a Latin letter or a digit. */
export const afterLatin = "\u0370";

/**
 * The properties to take a name from, best first, for features with Latin and with other local names. Readers of a
 * Latin script get a Latin name instead of a script that they may not know.
 */
export function nameKeys(language: string): { latin: string[]; other: string[] } {
  const locale = new Intl.Locale(language).maximize();
  const own = [`name:${locale.language}-${locale.script}`, `name:${locale.language}`];
  const romanized = locale.script === "Latn" ? ["name:en", "name:latin", "name_en"] : [];
  return { latin: [...own, "name", "name:latin"], other: [...own, ...romanized, "name"] };
}
