// The language of a page: the browser's, until somebody chooses another.
import { useLayoutEffect, useState } from "preact/hooks";
import { bestLanguage } from ".";
import { recall, remember } from "../ui/storage";

export function useLanguage(): [code: string, choose: (code: string) => void] {
  const [code, set] = useState(() => bestLanguage([recall("language"), ...navigator.languages]));
  useLayoutEffect(() => void (document.documentElement.lang = code), [code]);
  const choose = (next: string) => {
    set(next);
    remember("language", next);
  };
  return [code, choose];
}
