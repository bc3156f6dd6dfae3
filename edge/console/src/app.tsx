// The shell: header, the panel of the view that is shown, and the map.
import type { ComponentChildren, FunctionComponent } from "preact";
import { useCallback, useEffect, useErrorBoundary, useMemo, useRef, useState } from "preact/hooks";
import { Footer, Header } from "./frame";
import { decoded, navigate, useEntry } from "./history";
import { useInstalled } from "./install/page";
import { useLanguage } from "./languages/choice";
import { useVoice, usualUnits, voice, Voiced, type Units } from "./languages/voice";
import { createMap, type WorldMap } from "./map/world";
import { Notice, Spinner } from "./ui/parts";
import { recall, remember } from "./ui/storage";
import { useTheme } from "./ui/theme";
import { views, type View, type ViewProps } from "./views";
import { People } from "./views/people/people";

const reload = () => location.reload();

export function App() {
  const entry = useEntry();
  const view = views.find((v) => v.name === entry.view); // none: the people's page
  const [language, setLanguage] = useLanguage();
  const [units, setUnits] = useState(() => (["km", "mi"] as const).find((u) => u === recall("units")) ?? usualUnits);
  const spoken = view ? "en" : language;
  const v = useMemo(() => voice(spoken, units), [spoken, units]);
  const chooseUnits = (next: Units) => {
    setUnits(next);
    remember("units", next);
  };

  // The list comes first. On a slow network everything else would take its bandwidth.
  const [listed, setListed] = useState(false);
  const { host, map, failed } = useMap(listed || view !== undefined);
  useEffect(() => map?.setUnits(units), [map, units]);
  useInstalled(listed && !view);

  return (
    <Voiced.Provider value={v}>
      <div class="shell" lang={spoken}>
        <Header view={view} language={language} onLanguage={setLanguage} />
        <main class="stage">
          <div class="panel" id="panel">
            <Guard key={view?.name} name={view?.name ?? "people"}>
              {view && <Loaded view={view} map={map} rest={decoded(entry.rest)} />}
              {!view && <People map={map} rest={entry.rest} state={entry.state} onListed={() => setListed(true)} />}
            </Guard>
            {!view && <Footer onUnits={chooseUnits} />}
          </div>
          <div class="map" ref={host} />
          {failed && (
            <div class="no-map">
              <Notice kind="info" title={v.say("page.no_map")} action={{ label: v.say("page.retry"), run: reload }} />
            </div>
          )}
        </main>
      </div>
    </Voiced.Provider>
  );
}

/** Loads the map when it is first wanted. It then lives as long as the page. */
function useMap(wanted: boolean) {
  const host = useRef<HTMLDivElement>(null);
  const begun = useRef(false);
  const [map, setMap] = useState<WorldMap | null>(null);
  const [failed, setFailed] = useState(false);
  const theme = useTheme();
  useEffect(() => {
    if (!wanted || begun.current) return;
    begun.current = true;
    createMap(host.current!).then(setMap, () => setFailed(true));
  }, [wanted]);
  useEffect(() => map?.setTheme(theme), [map, theme]);
  return { host, map, failed };
}

/** Stops an exception in one view from breaking the whole page. */
function Guard({ name, children }: { name: string; children: ComponentChildren }) {
  const { say } = useVoice();
  const [broken, again] = useErrorBoundary((e: Error) => console.error(`the view ${name}:`, e));
  if (!broken) return <>{children}</>;
  return <Notice kind="error" title={say("page.broken")} action={{ label: say("page.retry"), run: again }} />;
}

function Loaded({ view, map, rest }: { view: View; map: WorldMap | null; rest: string }) {
  const [loaded, setLoaded] = useState<{ default: FunctionComponent<ViewProps> } | "failed" | null>(null);
  const setRest = useCallback((to: string) => navigate(`#${view.name}${to && "/"}${to}`, "replace"), [view]);
  useEffect(() => {
    document.title = `${view.title} · Shortline`;
    view.load().then(setLoaded, () => setLoaded("failed"));
    // Load the other views before the region that serves them may be gone.
    const timer = setTimeout(() => views.forEach((v) => v.load().catch(() => undefined)), 3_000);
    return () => clearTimeout(timer);
  }, [view]);
  if (loaded === "failed") {
    const action = { label: "Load the page again", run: reload };
    return <Notice kind="error" title="This part of the page did not load" action={action} />;
  }
  return loaded && map ? <loaded.default map={map} rest={rest} setRest={setRest} /> : <Spinner label="Loading" />;
}
