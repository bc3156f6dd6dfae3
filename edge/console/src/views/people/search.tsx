// Says where to look: a search field with suggestions, and "Near me".
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useVoice } from "../../languages/voice";
import { Notice } from "../../ui/parts";
import { visit, type At } from "./address";
import { loadCities } from "./cities";
import { isRecent, locate, mayLocate } from "./locate";
import { useSuggestions, type Suggestion } from "./suggest";

export function Search({ at }: { at: At }) {
  const { say } = useVoice();
  const input = useRef<HTMLInputElement>(null);
  const [text, setText] = useState("");
  const [active, setActive] = useState(-1);
  const [entered, setEntered] = useState(false);
  const { list, busy, failed } = useSuggestions(text.trim(), at.place);
  const [location, nearMe] = useNearMe(at, text !== "");

  const type = (next: string) => {
    setText(next);
    setActive(-1);
    setEntered(false);
  };
  const choose = (s: Suggestion) => {
    type("");
    const place = { lat: s.lat, lng: s.lng, name: s.name };
    visit(s.store ? { ...at, store: s.store } : { ...at, place, more: false });
  };
  const onKeyDown = (e: KeyboardEvent) => {
    if (e.isComposing) return;
    if (e.key === "ArrowDown") setActive(Math.min(active + 1, list.length - 1));
    else if (e.key === "ArrowUp") setActive(Math.max(active - 1, -1));
    else if (e.key === "Escape") type("");
    else return;
    e.preventDefault();
  };
  const onSubmit = (e: Event) => {
    e.preventDefault();
    if (list[active]) choose(list[active]);
    else setEntered(true); // the best suggestion may still be on its way
  };
  useEffect(() => {
    if (!entered || busy || !list[0]) return;
    // A chain's name fits stores everywhere. Then the reader chooses.
    if (list[0].store && list[1]?.store && list[0].exact === list[1].exact) setActive(0);
    else choose(list[0]);
  }, [entered, busy]);
  useEffect(() => void document.getElementById(`suggestion-${active}`)?.scrollIntoView({ block: "nearest" }), [active]);
  useLayoutEffect(() => type(""), [at]);
  const unlocated = location === "refused" || location === "lost";
  useEffect(() => void (unlocated && input.current!.focus()), [unlocated]);

  const open = list.length > 0;
  const status = busy ? "page.loading" : failed ? "search.failed" : open ? "search.found" : "search.nothing";
  return (
    <form class="search" role="search" onSubmit={onSubmit}>
      <input ref={input} type="text" role="combobox" enterkeyhint="search" value={text} autocomplete="off"
        maxLength={100} spellcheck={false} placeholder={say("search.label")} aria-label={say("search.label")}
        aria-autocomplete="list" aria-expanded={open} aria-controls="suggestions"
        aria-activedescendant={list[active] ? `suggestion-${active}` : undefined}
        onInput={(e) => type(e.currentTarget.value)} onKeyDown={onKeyDown} onFocus={loadCities} />
      {text ? <button type="button" class="button" onClick={() => type("")}>{say("search.cancel")}</button> : (
        <button type="button" class="button primary" onClick={nearMe} aria-busy={location === "asking"}>
          {say(location === "asking" ? "page.loading" : "search.near_me")}
        </button>
      )}
      <ul id="suggestions" role="listbox" hidden={!open} aria-label={say("search.found", { n: list.length })}>
        {list.map((s, i) => (
          <li key={s.store ?? `${s.name} ${s.lat}`} id={`suggestion-${i}`} role="option" aria-selected={i === active}
            class={s.store ? "is-store" : "is-place"} onClick={() => choose(s)}>
            <b>{s.name}</b> <span class="soft small">{s.detail}</span>
          </li>
        ))}
      </ul>
      <p role="status" class={!text.trim() || status === "search.found" ? "visually-hidden" : "soft small"}>
        {text.trim() && say(status, { n: list.length })}
      </p>
      {unlocated && !text && <div role="alert"><Notice kind="warning" title={say(`search.${location}`)} /></div>}
    </form>
  );
}

/** Locates the reader on request, and renews an old position unasked if the browser allows that. */
function useNearMe(at: At, typing: boolean) {
  const [state, set] = useState<"" | "asking" | "refused" | "lost">("");
  const turn = useRef(0); // a late position must not take the reader from what they did meanwhile
  useLayoutEffect(() => {
    set("");
    return () => void turn.current++;
  }, [at, typing]);
  const ask = async (how: "push" | "replace") => {
    const mine = ++turn.current;
    if (how === "push") set("asking");
    else if (!(await mayLocate())) return;
    const place = await locate();
    if (mine !== turn.current) return;
    if (typeof place === "string") set(how === "push" ? place : "");
    else if (how === "push" || place.located) visit({ ...at, place, more: false }, how);
  };
  useEffect(() => {
    const renew = () => !document.hidden && at.place?.located && !isRecent(at.place) && ask("replace");
    renew();
    addEventListener("visibilitychange", renew);
    return () => removeEventListener("visibilitychange", renew);
  }, [at]);
  return [state, () => ask("push")] as const;
}
