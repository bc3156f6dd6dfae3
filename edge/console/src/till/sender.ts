// Sends a ledger's taps and reads the line. Several tabs and the service worker may do so at the same time: they all
// find the same batch in storage, and the service applies it once.
import { preferKey, seal, settle, unsent, type Answer, type Ledger } from "./ledger";
import type { Storage } from "./storage";

/** How an exchange ended. revoked, foreign: the key is refused. missing: there is no such shop. */
export type Outcome = "online" | "offline" | "revoked" | "foreign" | "missing";

type Reply =
  | { outcome: "online"; answer: Answer; token: string; key: string }
  | { outcome: Exclude<Outcome, "online"> };

/** In milliseconds. It is longer than a node holds a write during a failover. */
const timeout = 15_000;

/** Changes when the device's clock is set, and on some devices after sleep. */
const clockMark = () => Date.now() - performance.now();

/** crypto.randomUUID is missing on plain http. */
const randomID = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

export class Sender {
  /** clockMark at the last answer. It is NaN before the first and after a failure. */
  private mark = NaN;
  private server: string;

  constructor(
    private readonly base: string,
    private readonly update: (change: (ledger: Ledger) => void) => Promise<Ledger>,
  ) {
    this.server = base;
  }

  /** Goes on until everything is sent or a request fails. With nothing to send it reads the line once. */
  async exchange(): Promise<Outcome> {
    for (;;) {
      const asked = await this.update((l) => {
        // With any doubt about the clock or the network, read first. The answer has the time.
        if (Math.abs(clockMark() - this.mark) < 1_000) seal(l, randomID(), Date.now());
      });
      const reply = await this.askRegions(asked);
      if (reply.outcome !== "online") {
        this.mark = NaN;
        await this.update((l) => (l.offline = true));
        return reply.outcome;
      }
      const [clock, mark] = [Date.now(), clockMark()];
      let settled = false;
      const ledger = await this.update((l) => {
        settled = settle(l, asked, reply.answer, reply.token, clock);
        if (reply.key !== asked.keys[0]) preferKey(l, reply.key);
      });
      if (!settled) continue;
      this.mark = mark;
      if (unsent(ledger).length === 0) return "online";
    }
  }

  /** Asks the server that answered last, then the page's own, then the other regions. */
  private async askRegions(l: Ledger): Promise<Reply> {
    for (const server of new Set([this.server, this.base, ...l.regions])) {
      const reply = await askWithKeys(server, l).catch(() => undefined);
      if (!reply) continue;
      this.server = reply.outcome === "online" ? server : this.base;
      return reply;
    }
    return { outcome: "offline" };
  }
}

/** Falls back on earlier codes, so that scanning an old card by mistake does not stop the till. */
async function askWithKeys(server: string, l: Ledger): Promise<Reply> {
  let refusal: Reply | undefined;
  for (const key of l.keys) {
    const reply = await ask(server, key, l);
    if (reply.outcome === "online") return reply;
    refusal ??= reply;
  }
  return refusal ?? { outcome: "revoked" };
}

/** Makes one request. It throws if another server or a later attempt may do better. */
async function ask(server: string, key: string, l: Ledger): Promise<Reply> {
  const headers = new Headers({ Authorization: `Bearer ${key}` });
  if (l.batch) {
    headers.set("Content-Type", "application/json");
    headers.set("Idempotency-Key", l.batch.id);
  } else if (l.token) {
    headers.set("Shortline-Token", l.token);
  }
  const request = { method: l.batch ? "POST" : "GET", headers, body: l.batch?.body };
  const url = `${server}/v1/stores/${l.store}/till`;
  const response = await fetch(url, { ...request, signal: AbortSignal.timeout?.(timeout) });
  const body = await response.json(); // the login page of a public Wi-Fi fails here
  if (response.ok && Date.parse(body.now)) {
    return { outcome: "online", answer: body, token: response.headers.get("Shortline-Token") ?? "", key };
  }
  if (response.status === 401) return { outcome: "revoked" };
  if (response.status === 403) return { outcome: "foreign" };
  // A node of an older release also answers 404, because it does not know the path.
  if (response.status === 404 && body.detail.startsWith(`store ${l.store}`)) return { outcome: "missing" };
  if (response.status === 409 && l.token) return ask(server, key, { ...l, token: "" });
  throw new Error(`${server} answered ${response.status}`);
}

/** Sends the taps of every shop but one. It returns false if some should be tried again later. */
export async function sendAll(base: string, storage: Storage, except = ""): Promise<boolean> {
  const due = (await storage.all()).filter((l) => l.store !== except && unsent(l).length > 0);
  const senders = due.map((l) => new Sender(base, (change) => storage.update(l.store, change)));
  return !(await Promise.all(senders.map((sender) => sender.exchange()))).includes("offline");
}
