// The page's address, "#view/rest", and the browser's history.
import { useLayoutEffect, useState } from "preact/hooks";

/** `state` stays with the entry through Back and reload, but is not part of a link. */
export function navigate(hash: string, how: "push" | "replace", state: unknown = null): void {
  history[`${how}State`](state, "", hash);
  dispatchEvent(new PopStateEvent("popstate", { state }));
}

function entry() {
  const [, view = "", rest = ""] = /^#([^/?]*)\/?(.*)$/.exec(location.hash) ?? [];
  return { view, rest, state: history.state as unknown };
}

/** The current entry of the history. Its `rest` is not decoded. */
export function useEntry(): ReturnType<typeof entry> {
  const [value, set] = useState(entry);
  useLayoutEffect(() => {
    const update = () => set(entry());
    addEventListener("popstate", update); // a changed hash fires it too
    return () => removeEventListener("popstate", update);
  }, []);
  return value;
}

/** Decodes a part of an address. A link that was cut short in the middle of an escape stays as it is. */
export function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
