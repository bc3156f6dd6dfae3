// The choices needed before a code is shown: the address in it, and the language around it.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { usePoll } from "../../api/service";
import { bestLanguage, languages } from "../../languages";
import { isLoopback, isPrivate, keepBase, keptBase, parseBase } from "./address";
import { Button } from "./parts";
import type { Setup } from "./sheets";

/** Shows its children once there is an address that phones can open, or the manager does without one. */
export function PrintSetup({ children }: { children: (setup: Setup) => ComponentChildren }) {
  const [base, setBase] = useState(keptBase);
  const [asking, setAsking] = useState(isLoopback(base));
  const [language, setLanguage] = useState(() => bestLanguage());
  const use = (chosen: string) => {
    keepBase(chosen);
    setBase(chosen);
    setAsking(false);
  };
  if (asking) return <AddressForm base={base} use={use} />;
  const limit = isLoopback(base)
    ? "They work on this computer only."
    : isPrivate(base) && "They work only for phones in the same network.";
  return (
    <>
      <div class="ask-row">
        <p>The codes lead to <b>{base}</b>. <span class="manage-warn">{limit}</span></p>
        <Button run={() => setAsking(true)}>Change the address</Button>
        <select aria-label="Language" value={language} onChange={(e) => setLanguage(e.currentTarget.value)}>
          {languages.map((l) => <option key={l.code} value={l.code} lang={l.code}>{l.name}</option>)}
        </select>
      </div>
      {children({ base, language })}
    </>
  );
}

function AddressForm({ base, use }: { base: string; use: (base: string) => void }) {
  const loopback = isLoopback(base);
  const [text, setText] = useState(loopback ? "" : base);
  const [fault, setFault] = useState("");
  const offered = usePoll<{ urls: string[] }>("/v1/addresses", 0).value?.urls.filter((url) => !isLoopback(url));
  const submit = (e: Event) => {
    e.preventDefault();
    const typed = parseBase(text);
    if (!typed) setFault("This is not a web address. One looks like https://queues.example.org.");
    else if (isLoopback(typed)) setFault("Only this computer can open that address.");
    else use(typed);
  };
  return (
    <form class={`notice keyform ${loopback ? "warning" : "info"}`} onSubmit={submit}>
      <b>{loopback ? `Phones cannot open ${base}` : "Where should the codes lead?"}</b>
      {loopback ? <p>That address works on this computer only. Choose one that phones can reach.</p> : null}
      {loopback && offered?.length === 0 ? (
        <p>
          The service knows no other address. Start it with <code>make shops</code> or <code>--listen :8080</code>,
          or enter the address of your proxy.
        </p>
      ) : null}
      <div class="ask-row">
        {offered?.map((url) => <Button key={url} kind="primary" run={() => use(url)}>Use {url}</Button>)}
      </div>
      <div class="keyform-row">
        <input
          aria-label="Address for phones"
          inputMode="url"
          placeholder="https://queues.example.org"
          value={text}
          onInput={(e) => setText(e.currentTarget.value)}
        />
        <button type="submit" class="button">Use it</button>
      </div>
      {fault ? <p role="alert">{fault}</p> : null}
      {loopback ? <p><Button run={() => use(base)}>Just try it on this computer</Button></p> : null}
    </form>
  );
}
