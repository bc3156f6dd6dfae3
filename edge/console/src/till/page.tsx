// The till's page around the counter: the shop's name, what has been sent, and what is wrong.
import { useEffect, useState } from "preact/hooks";
import { languages, speak, type Phrase, type Say } from "../languages";
import { useLanguage } from "../languages/choice";
import { readCode } from "./code";
import { Counter } from "./counter";
import { afterHours, unsent } from "./ledger";
import type { Till } from "./till";

export interface PageProps {
  till?: Till;
  /** The key of a code that was just scanned for the first time. */
  newKey?: string;
  /** What this browser cannot do. */
  lacks: Phrase[];
}

const refusals: Partial<Record<Till["outcome"], Phrase>> = {
  revoked: "till.revoked",
  foreign: "till.foreign",
  missing: "shop.missing",
};

export function Page({ till, newKey, lacks }: PageProps) {
  const [language, choose] = useLanguage();
  const say = speak(language);
  const name = till?.ledger.answer?.name;
  const title = say("till.title") + (name ? ` · ${name}` : "");
  useEffect(() => void (document.title = title), [title]);
  const refusal = till ? refusals[till.outcome] : "till.no_code";
  const inUse = Boolean(till?.ledger.dated); // once in use, browser warnings make room for the buttons
  const notes = inUse ? [] : [...lacks];
  if (till && !refusal && newKey && till.ledger.keys[0] !== newKey) notes.push("till.earlier_code");
  if (till && !refusal && afterHours(till.ledger)) notes.push("till.after_hours");
  return (
    <>
      <main>
        <header>
          <h1 dir="auto">{name ?? title}</h1>
          <select aria-label={say("language.choose")} value={language} onChange={(e) => choose(e.currentTarget.value)}>
            {languages.map((l) => <option key={l.code} value={l.code} lang={l.code}>{l.name}</option>)}
          </select>
        </header>
        {till && <Status till={till} say={say} />}
        {notes.map((note) => <p key={note} class="note">{say(note)}</p>)}
        {refusal && <NeedsCode why={refusal} say={say} />}
        {!refusal && till?.ledger.answer && <Counter till={till} say={say} language={language} />}
      </main>
      {!refusal && till?.ledger.answer && (
        <footer>
          {inUse && lacks.map((lack) => <p key={lack}>{say(lack)}</p>)}
          <a href={`s/${till.ledger.store}?lang=${language}`} target="_blank">{say("till.customers")}</a>
          <p class="home">{say("till.home")}</p>
        </footer>
      )}
    </>
  );
}

function Status({ till, say }: { till: Till; say: Say }) {
  const n = unsent(till.ledger).length;
  const kept = n > 0 ? say("till.kept", { n }) : "";
  const status = (kind: string, text: string) => <p role="status" class={`status ${kind}`}>{text}</p>;
  if (till.notSaved) return status("trouble", say("till.not_saved"));
  switch (till.outcome) {
    case "online":
      return n + till.saving > 0 ? status("", say("till.sending")) : status("sent", say("till.sent"));
    case "connecting":
      return status("", `${say("till.connecting")} ${kept}`);
    case "offline":
      return status("trouble", `${say("till.offline")} ${kept}`);
    default:
      return kept ? status("trouble", kept) : null;
  }
}

/** The link can be pasted too: a desktop has no camera, and a scan on iOS does not reach the home screen's app. */
function NeedsCode({ why, say }: { why: Phrase; say: Say }) {
  const [link, setLink] = useState("");
  const [bad, setBad] = useState(false);
  const submit = (e: Event) => {
    e.preventDefault();
    const code = readCode(link);
    if (code.store && code.key) location.replace(`#${new URLSearchParams(code)}`);
    else setBad(true);
  };
  return (
    <form onSubmit={submit}>
      <p role="alert" class="why">{say(why)}</p>
      <label for="link">{say("till.paste")}</label>
      <input id="link" inputMode="url" autocomplete="off" onInput={(e) => setLink(e.currentTarget.value)} />
      {bad && <p role="alert">{say("till.bad_link")}</p>}
      <button class="filled">{say("till.ok")}</button>
    </form>
  );
}
