import type { Area, Line, LiveStore } from "./api.js";
import type { Shortline } from "./client.js";
import { ShortlineProblem, type ProblemBody } from "./problem.js";
import { adopt, Failures, type Region } from "./servers.js";
import { connect, refusal, type Connection } from "./socket.js";
import { Told } from "./told.js";

/** The state of stores. It comes at the start, after each reconnection, and when the stores of an area change. */
export interface Snapshot {
  /** All stores of the area, nearest first; or up to 200 of those followed by id. */
  stores: LiveStore[];
  /** Ids that are followed, but that no store has. */
  missing: string[];
  /** Whether it is a snapshot of the area. */
  area: boolean;
  /** The region that answered. */
  region: string;
  /** Its base URL. */
  server: string;
}

export interface LiveOptions {
  /** Ids to follow. */
  stores?: string[];
  /** A place whose nearest stores are followed. */
  area?: Area;
  /** Closes the feed. */
  signal?: AbortSignal;
  onSnapshot?: (snapshot: Snapshot) => void;
  /** A line has changed: by a report, because time has passed, or because the store opened or closed. */
  onChange?: (line: Line) => void;
  /** A store was deleted. */
  onRemoved?: (id: string) => void;
  /** The connection is lost. The feed reconnects, and a snapshot follows. */
  onLost?: (error: Error) => void;
  /** The service refuses permanently, for example because of the key. No more events follow. */
  onEnd?: (error: Error) => void;
}

type Message =
  | { event: "subscribed"; stores: LiveStore[]; missing?: string[]; area?: object; region: string; token?: string }
  | ({ event: "queue" } & Line)
  | { event: "removed"; id: string }
  | { event: "reconnect"; regions: Region[] | null; within_s: number }
  | ({ event: "error"; status: number } & ProblemBody);

/** How many stores one message may name. */
const atOnce = 200;

/** Lines as they change, over one WebSocket at a time. Shortline.live makes it. */
export class LiveFeed {
  #client: Shortline;
  #options: LiveOptions;
  #current?: Connection;
  /** Takes the place of #current when its first snapshot arrives. */
  #next?: Connection;
  #failures = new Failures();
  #attempts = 0;
  #told = new Told();
  #token?: string;
  #timer?: ReturnType<typeof setTimeout>;
  #life = new AbortController();
  #abort = () => this.close();

  constructor(client: Shortline, options: LiveOptions) {
    if (!options.area && !options.stores?.length) throw new TypeError("live: name stores or an area to follow");
    this.#client = client;
    this.#options = options;
    if (options.signal?.aborted) return;
    options.signal?.addEventListener("abort", this.#abort);
    void Promise.resolve().then(() => this.#open()); // no callback runs before the caller has the feed
  }

  /** Ends the feed. Nothing is called after it. */
  close(): void {
    this.#options.signal?.removeEventListener("abort", this.#abort);
    this.#life.abort();
    clearTimeout(this.#timer);
    this.#told.stop();
    this.#current?.close();
    this.#next?.close();
  }

  #end(error: Error): void {
    this.close();
    this.#options.onEnd?.(error);
  }

  #later(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#open(), ms);
  }

  async #open(): Promise<void> {
    const [client, failures, { signal }] = [this.#client, this.#failures, this.#life];
    const failed = failures.servers.at(-1);
    if (failed && !failures.pausing) await client.route(this.#options.area, failed, { signal }).catch(() => {});
    if (signal.aborted || this.#next) return;
    const server = failures.next([...client.servers, client.server]);
    const pause = failures.pause(server);
    if (pause > 0) return this.#later(pause + Math.random() * 250);
    try {
      const connection: Connection = connect<Message>(server, client.key, {
        open: () => this.#subscriptions(),
        message: (message) => this.#take(connection, message),
        lost: (error, refused) => this.#lost(connection, error, refused),
      });
      this.#next = connection;
    } catch (e) {
      if (server === client.server) return this.#end(e as Error);
      failures.add(server); // for example an http region, which an https page may not use
      this.#retry();
    }
  }

  #subscriptions(): object[] {
    const { area, stores = [] } = this.#options;
    const all: object[] = area ? [area] : [];
    for (let i = 0; i < stores.length; i += atOnce) all.push({ stores: stores.slice(i, i + atOnce) });
    return all.map((what, i) => ({ op: "subscribe", ...what, token: i === 0 ? this.#token : undefined }));
  }

  #take(from: Connection, m: Message): void {
    const on = this.#options;
    if (m.event === "error") {
      const problem = new ShortlineProblem(m, m.status);
      if (!problem.passing) this.#end(problem); // otherwise the node closes the connection if it must
      return;
    }
    if (from === this.#next) {
      if (m.event !== "subscribed") return;
      this.#move();
    }
    switch (m.event) {
      case "subscribed": {
        this.#token = m.token || this.#token;
        if (m.area) this.#told.keepOnly(new Set([...m.stores.map((s) => s.id), ...(on.stores ?? [])]));
        const stores = m.stores.map((store) => this.#newest(store));
        const { missing, area, region } = m;
        return on.onSnapshot?.({ stores, missing: missing ?? [], area: !!area, region, server: from.server });
      }
      case "queue": {
        const { event, ...line } = m;
        if (this.#told.newest(line) === line) on.onChange?.(line);
        return;
      }
      case "removed":
        this.#told.forget(m.id);
        return on.onRemoved?.(m.id);
      case "reconnect":
        if (this.#next) return;
        adopt(this.#client, m.regions);
        this.#failures.add(from.server);
        this.#later(Math.random() * m.within_s * 1000);
    }
  }

  #newest(store: LiveStore): LiveStore {
    const { name, lat, lng, distance_m, ...line } = store;
    const newest = this.#told.newest(line);
    if (newest === line) return store;
    return { ...Object.fromEntries(Object.entries(store).filter(([member]) => !(member in line))), ...newest };
  }

  #move(): void {
    this.#current?.close();
    [this.#current, this.#next] = [this.#next, undefined];
    this.#failures.servers = [];
    this.#attempts = 0;
    clearTimeout(this.#timer);
    this.#told.moved((line) => this.#options.onChange?.(line));
  }

  #lost(connection: Connection, error: Error, refused: boolean): void {
    const had = connection === this.#current;
    const first = had || (!this.#current && this.#failures.servers.length === 0);
    this.#failures.add(connection.server);
    if (had) {
      this.#current = undefined;
      this.#attempts = 0;
      this.#told.stop();
      if (!this.#next) this.#retry();
    } else {
      void this.#failed(connection.server, refused);
    }
    if (first) this.#options.onLost?.(error);
  }

  /** Goes on after an attempt to connect has failed, unless the refusal is final. */
  async #failed(server: string, refused: boolean): Promise<void> {
    const [{ area, stores }, { signal }] = [this.#options, this.#life];
    const problem = refused && (await refusal(server, this.#client.key, area ?? { store: stores?.[0] }, signal));
    if (signal.aborted) return;
    if (problem && [401, 403].includes(problem.status) && !this.#current) return this.#end(problem);
    this.#next = undefined;
    this.#failures.add(server, problem);
    this.#retry();
  }

  #retry(): void {
    this.#later((Math.min(10_000, 250 * 2 ** this.#attempts++) * (1 + Math.random())) / 2);
  }
}
