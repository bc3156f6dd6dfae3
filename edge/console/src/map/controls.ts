// The map's overlays: the zoom buttons, the scale and the credits.
import { speak } from "../languages";
import { metresPerPixel, type Camera } from "./camera";
import type { ArchiveInfo } from "./streets/archive";
import type { Scene, Surface } from "./surface";

const builtIn: ArchiveInfo["credit"] = [
  { text: "Natural Earth · " },
  { text: "GeoNames", url: "https://www.geonames.org/" },
];

/** The large and the small unit, each with its metres. */
const units = { km: [["km", 1000], ["m", 1]], mi: [["mi", 1609.344], ["ft", 0.3048]] } as const;
/** Pixels. */
const longestScale = 130;

const make = <T extends keyof HTMLElementTagNameMap>(tag: T, properties: Partial<HTMLElementTagNameMap[T]>) =>
  Object.assign(document.createElement(tag), properties);

export function createControls(host: HTMLElement, scene: Scene, zoom: (by: number) => void) {
  const [buttons, foot, scale, credit] =
    ["zoom", "foot", "scale", "credit"].map((name) => make("div", { className: `map-${name}` }));
  const nearer = make("button", { className: "icon-button", textContent: "+", onclick: () => zoom(1) });
  const farther = make("button", { className: "icon-button", textContent: "−", onclick: () => zoom(-1) });
  buttons.append(nearer, farther);
  foot.append(scale, credit);
  host.append(buttons, foot);

  return {
    label({ canvas }: Surface) {
      const say = speak((host.lang = scene.language));
      canvas.setAttribute("aria-label", say("map.keys"));
      nearer.setAttribute("aria-label", say("map.zoom_in"));
      farther.setAttribute("aria-label", say("map.zoom_out"));
    },
    credit() {
      const parts = scene.streets ? [...scene.streets.info.credit, { text: " · " }, ...builtIn] : builtIn;
      credit.replaceChildren(...parts.map(({ text, url }) =>
        url ? make("a", { textContent: text, href: url, target: "_blank", rel: "noreferrer" }) : text));
    },
    measure(camera: Camera) {
      const metres = longestScale * metresPerPixel(camera);
      const [large, small] = units[scene.units];
      const [name, unit] = metres >= large[1] ? large : small;
      const power = 10 ** Math.floor(Math.log10(metres / unit));
      const round = power * ([5, 3, 2].find((digit) => digit * power * unit <= metres) ?? 1);
      scale.style.width = `${Math.round((longestScale * round * unit) / metres)}px`;
      if (scale.textContent !== `${round} ${name}`) scale.textContent = `${round} ${name}`;
    },
    remove() {
      buttons.remove();
      foot.remove();
    },
  };
}
