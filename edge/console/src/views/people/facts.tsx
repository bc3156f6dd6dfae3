// A store's actions and details.
import { useState } from "preact/hooks";
import { useVoice, type Voice } from "../../languages/voice";
import { days } from "./past";
import { Share } from "./share";
import type { Shown } from "./store";
import type { Mode } from "./travel";

/** The links name the store's place only. The other app knows where the reader is. */
function routes({ lat, lng }: Shown, by: Mode): Record<string, string> {
  const to = `${lat},${lng}`;
  const [google, apple, osm] = {
    walk: ["walking", "&dirflg=w", "foot"],
    cycle: ["bicycling", "", "bike"],
    drive: ["driving", "&dirflg=d", "car"],
  }[by];
  return {
    "Google Maps": `https://www.google.com/maps/dir/?api=1&destination=${to}&travelmode=${google}`,
    "Apple Maps": `https://maps.apple.com/?daddr=${to}${apple}`,
    OpenStreetMap: `https://www.openstreetmap.org/directions?to=${to}&engine=fossgis_osrm_${osm}`,
  };
}

export function Actions({ store, by }: { store: Shown; by: Mode }) {
  const { say } = useVoice();
  const [routing, setRouting] = useState(false);
  const number = /\+?\d[\d\s()./-]{3,}/.exec(store.phone ?? "")?.[0].replace(/\(0\)|[^+\d]/g, ""); // the first one
  return (
    <div class="store-actions">
      <button type="button" class="button primary" aria-expanded={routing} onClick={() => setRouting(!routing)}>
        {say("store.directions")}
      </button>
      {routing && (
        <p class="routes">
          {Object.entries(routes(store, by)).map(([name, url]) => (
            <a key={name} href={url} target="_blank" rel="noreferrer">{name}</a>
          ))}
        </p>
      )}
      {number && <a class="button" href={`tel:${number}`}>{say("store.call")}</a>}
      <Share title={store.name} path={`s/${encodeURIComponent(store.id)}`} />
    </div>
  );
}

export function Facts({ store: { hours, phone, tags } }: { store: Shown }) {
  const v = useVoice();
  const facts = [
    [v.say("store.hours"), hours && readable(v, hours)],
    [v.say("store.phone"), phone],
    [v.say("store.tags"), tags?.join(", ")],
  ];
  return (
    <dl class="facts">
      {facts.map(([name, value]) => value && <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}
    </dl>
  );
}

/** Puts the common words of OpenStreetMap's opening_hours into the reader's language. Rare ones stay as they are. */
function readable(v: Voice, hours: string): string {
  const known = new Map([
    ...days.map((day, i) => [day, v.weekday(i, "short")] as [string, string]),
    ["24/7", v.say("store.always")], ["00:00-24:00", v.say("store.always")], ["PH", v.say("store.holidays")],
    ["off", v.say("line.closed")], ["closed", v.say("line.closed")], ["-", "–"], [",", ", "], [";", "\n"],
  ]);
  return hours.replace(/"[^"]*"|\[.*?\]|\(.*?\)|24\/7|00:00-24:00|(\d\d):(\d\d)|[A-Za-z]+|[-,;]/g, (word, h, m) =>
    h ? v.hour(Number(h) + Number(m) / 60) : (known.get(word) ?? word),
  );
}
