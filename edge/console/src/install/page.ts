// The page's part in running as an installed app.
import { useEffect } from "preact/hooks";

const ignore = () => {};

/** An installed page stays open for weeks. A reload loses nothing, because the address holds the whole view. */
async function reloadIfOutdated(): Promise<void> {
  const script = document.querySelector("script[type=module]")!.getAttribute("src")!;
  const response = await fetch(".");
  if (response.ok && !(await response.text()).includes(`"${script}"`)) location.reload();
}

/** Registers the service worker, and looks for a new release whenever the page comes back to the screen. */
export function useInstalled(active: boolean): void {
  useEffect(() => {
    if (!active || import.meta.env.DEV) return;
    navigator.serviceWorker?.register("app-worker.js").catch(ignore); // plain http has none
    const check = () => document.hidden || reloadIfOutdated().catch(ignore);
    addEventListener("visibilitychange", check);
    return () => removeEventListener("visibilitychange", check);
  }, [active]);
}
