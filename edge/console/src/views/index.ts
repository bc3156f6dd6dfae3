// The views for staff, in the order of their tabs. Each is loaded when it is first shown.
import type { FunctionComponent } from "preact";
import type { WorldMap } from "../map/world";

/** The props of a view. A view draws its panel and adds its items to the map. It removes them when it unmounts. */
export interface ViewProps {
  map: WorldMap;
  /** The rest of the address after "#name/". It holds the state that a link to the view should keep. */
  rest: string;
  /** Replaces it, without an entry in the browser's history. */
  setRest: (rest: string) => void;
}

export interface View {
  /** In the address: "#shops". */
  name: string;
  title: string;
  load: () => Promise<{ default: FunctionComponent<ViewProps> }>;
}

export const views: View[] = [
  { name: "shops", title: "Shops", load: () => import("./manage/manage") },
  { name: "regions", title: "Regions", load: () => import("./operate/operate") },
];
