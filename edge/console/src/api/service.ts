// The page's API client, which fails over between regions, and the state of its connection.
import { useEffect, useState } from "preact/hooks";
import { Shortline, ShortlineProblem } from "/shortline.js";

const keyItem = "shortline.key";

/** The API key that was typed in. It is kept until the tab is closed. */
function storedKey(): string {
  try {
    return sessionStorage.getItem(keyItem) ?? "";
  } catch {
    return "";
  }
}

/**
 * The client of all views. A call that fails in one region is retried in the next region of GET /v1/route.
 * `service.server` is the base URL that the page came from, including a proxy's path.
 */
export const service = new Shortline({ timeout: 5_000, key: storedKey() });

export { ShortlineProblem };

/** The state of the page's connection to the service. */
export interface Connection {
  /**
   * - connecting: there is no response yet.
   * - online: the page's own region answers.
   * - elsewhere: another region answers.
   * - locked: the service asks for a key.
   * - lost: no region answers.
   * - offline: there is no network.
   */
  state: "connecting" | "online" | "elsewhere" | "locked" | "lost" | "offline";
  /** The region that answered last. */
  region: string;
  /** The region that the page came from; empty until it has answered. */
  home: string;
  /** The base URL of the region that answered last. */
  url: string;
  /** Why there is no answer. */
  reason: string;
}

export const isCut = (c: Connection): boolean => c.state === "lost" || c.state === "offline";

let connection: Connection = { state: "connecting", region: "", home: "", url: service.server, reason: "" };
const listeners = new Set<(c: Connection) => void>();

function become(change: Partial<Connection>): void {
  const next = { ...connection, ...change };
  if ((Object.keys(next) as (keyof Connection)[]).every((k) => next[k] === connection[k])) return;
  const mended = isCut(connection) && !isCut(next);
  connection = next;
  for (const tell of listeners) tell(next);
  if (mended) for (const poller of pollers) poller.catchUp();
}

/** Notes that a region answered, at this base URL. Feeds call it too. */
export function answered(region: string, url: string): void {
  const home = connection.home || region;
  become({ state: region === home ? "online" : "elsewhere", region, home, url, reason: "" });
}

/** Notes that no region answers. */
export function unanswered(reason: string): void {
  become({ state: navigator.onLine ? "lost" : "offline", reason });
}

/**
 * Reads from any region that can answer.
 * @throws ShortlineProblem if the service refuses, or another Error if no region is reachable.
 */
export async function read<T>(path: string): Promise<T> {
  try {
    const answer = whole<T>(await service.get(path));
    answered(service.region, service.from);
    return answer;
  } catch (e) {
    if (e instanceof ShortlineProblem && e.status === 401) become({ state: "locked", reason: e.message });
    else if (e instanceof ShortlineProblem && (!e.passing || e.status === 500))
      answered(service.region || connection.region, service.from); // only this call fails
    else unanswered(e instanceof ShortlineProblem ? e.message : "no region can be reached");
    throw e instanceof ShortlineProblem ? e : new Error("There is no connection.", { cause: e });
  }
}

/** Reads something that the page can do without. Its failure says nothing about the connection. */
export async function readAside<T>(path: string, timeout = service.timeout): Promise<T> {
  const client = new Shortline({ timeout, key: service.key });
  client.servers = service.servers;
  return whole(await client.get(path));
}

function whole<T>(answer: T | null): T {
  if (answer === null) throw new Error("the answer is not JSON");
  return answer;
}

/** Finds out at once whether the service answers. */
export const probe = (): void => void read("/v1/route").catch(() => undefined);

/** Sets the key, or forgets it if it is empty. Waiting views learn of it through the connection's state. */
export function setKey(key: string): void {
  service.key = key;
  try {
    if (key) sessionStorage.setItem(keyItem, key);
    else sessionStorage.removeItem(keyItem);
  } catch {
    // Storage may be forbidden. Then the key lasts as long as the page.
  }
  become({ state: "connecting", reason: "" });
  for (const poller of pollers) poller.again();
}

/** The reads that repeat. `catchUp` reads only if the last turn failed or was skipped. */
const pollers = new Set<{ again: () => void; catchUp: () => void }>();

window.addEventListener("visibilitychange", () => pollers.forEach((poller) => poller.catchUp()));
window.addEventListener("offline", () => unanswered("this device has no network"));
window.addEventListener("online", probe);

// Learns the other regions. They must be known before the page's region fails.
async function learnRoute(): Promise<void> {
  if ((await service.route()).length > 0 && connection.state !== "online") answered(service.region, service.from);
}
void learnRoute();
setInterval(() => void learnRoute(), 30_000);

export function useConnection(): Connection {
  const [value, set] = useState(connection);
  useEffect(() => {
    listeners.add(set);
    set(connection);
    return () => void listeners.delete(set);
  }, []);
  return value;
}

/** The result of polling. The last value stays if a later read fails. */
export interface Polled<T> {
  value: T | null;
  error: Error | null;
  /** Reads again at once. */
  again: () => void;
}

/** Seconds until a read is retried after a temporary failure. */
const retryAfter = 5;

/**
 * Reads path now, and then every `seconds` (0: once) while the page is visible. A null path reads nothing. With a
 * custom `load`, path is only a key for what that loads.
 */
export function usePoll<T>(path: string | null, seconds: number, load: (path: string) => Promise<T> = read): Polled<T> {
  const [state, set] = useState({ path, value: null as T | null, error: null as Error | null });
  const [turn, setTurn] = useState(0);
  const again = () => setTurn((n) => n + 1);
  useEffect(() => {
    if (path === null) return;
    let over = false;
    let behind = false;
    let timer = 0;
    const ask = async () => {
      clearTimeout(timer);
      behind = document.hidden;
      if (behind) return;
      let pause = seconds;
      try {
        const value = await load(path);
        if (!over) set({ path, value, error: null });
      } catch (e) {
        if (!over) set((old) => ({ path, value: old.path === path ? old.value : null, error: e as Error }));
        behind = !(e instanceof ShortlineProblem);
        if (behind || (e as ShortlineProblem).passing) pause = Math.min(seconds || retryAfter, retryAfter);
      }
      if (!over && pause > 0) timer = window.setTimeout(ask, pause * 1000);
    };
    void ask();
    const poller = { again, catchUp: () => behind && ask() };
    pollers.add(poller);
    return () => {
      over = true;
      clearTimeout(timer);
      pollers.delete(poller);
    };
  }, [path, seconds, turn]);
  const mine = state.path === path;
  return { value: mine ? state.value : null, error: mine ? state.error : null, again };
}
