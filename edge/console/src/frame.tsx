// The header and the footer. People see no tabs and no regions; the footer leads staff to their views.
import { isCut, useConnection } from "./api/service";
import { languages } from "./languages";
import { useVoice, type Units } from "./languages/voice";
import { Brand } from "./ui/parts";
import { ThemeButton } from "./ui/themebutton";
import { views, type View } from "./views";

interface Props {
  /** Absent on the people's page. */
  view?: View;
  language: string;
  onLanguage: (code: string) => void;
}

export function Header({ view, language, onLanguage }: Props) {
  const { say } = useVoice();
  return (
    <header class={view ? "top staff" : "top"}>
      <Brand />
      {view && (
        <nav class="tabs" aria-label="Views">
          <a href="#people">People</a>
          {views.map((v) => (
            <a key={v.name} href={`#${v.name}`} aria-current={v === view ? "page" : undefined}>{v.title}</a>
          ))}
        </nav>
      )}
      <div class="top-end">
        <ConnectionLine detailed={view !== undefined} />
        {view ? <a class="quiet" href="docs">API</a> : (
          <select aria-label={say("language.choose")} value={language}
            onChange={(e) => onLanguage(e.currentTarget.value)}>
            {languages.map((l) => <option key={l.code} value={l.code} lang={l.code}>{l.name}</option>)}
          </select>
        )}
        <ThemeButton />
      </div>
    </header>
  );
}

function ConnectionLine({ detailed }: { detailed: boolean }) {
  const { say } = useVoice();
  const c = useConnection();
  if (!detailed && (c.state === "connecting" || c.state === "locked")) return null;
  const detail = {
    connecting: "connecting…",
    online: c.region,
    elsewhere: `${c.home} is away: now ${c.region}`,
    locked: "a key is needed",
    lost: "no region answers",
    offline: "offline",
  }[c.state];
  return (
    <span class={`connection ${c.state}`} role="status" title={detailed ? c.reason : c.region}>
      <i aria-hidden="true" />
      <span>{detailed ? detail : say(isCut(c) ? "page.offline" : "page.live")}</span>
    </span>
  );
}

export function Footer({ onUnits }: { onUnits: (units: Units) => void }) {
  const { say, units } = useVoice();
  const c = useConnection();
  return (
    <footer class="foot small">
      <select aria-label={say("page.units")} value={units} onChange={(e) => onUnits(e.currentTarget.value as Units)}>
        <option value="km">{say("page.km")}</option>
        <option value="mi">{say("page.mi")}</option>
      </select>
      <a class="quiet" href="#shops">{say("page.managers")}</a>
      <a class="quiet" href="#regions">{say("page.operators")}</a>
      <a class="quiet" href="docs">API</a>
      {c.state === "elsewhere" && <a href={`${c.url}/${location.hash}`}>{say("page.elsewhere")}</a>}
    </footer>
  );
}
