import type * as api from "./api.js";
import { bearer, request, sleep, withQuery, type Answer } from "./http.js";
import { LiveFeed, type LiveOptions } from "./live.js";
import { ShortlineProblem } from "./problem.js";
import { adopt, Failures, isHTTP, trim, type Region } from "./servers.js";

export interface Options {
  /** The base URL, which may have a path. */
  server: string;
  /** An API key. Writes need one. */
  key?: string;
  /** Milliseconds that one attempt of a call may take. The default is 10,000. */
  timeout?: number;
}

export interface CallOptions {
  /** Ends the call, which rejects with the signal's reason. A write may still be applied. */
  signal?: AbortSignal;
}

export interface WriteOptions extends CallOptions {
  /** Calls with the same key count once. The default is a new key for each call. */
  idempotencyKey?: string;
}

/** A condition that does not hold is a ShortlineProblem with the status 412. */
export interface Conditions extends CallOptions {
  /** Write only if the store still has this etag. */
  ifMatch?: string;
  /** Write only if there is no such store. */
  ifNoneMatch?: "*";
}

interface Call extends WriteOptions, Conditions {
  method?: "POST" | "PUT" | "DELETE";
  body?: object;
}

const attempts = 4;
/** A call fails at once rather than wait longer than this for Retry-After, in milliseconds. */
const patience = 10_000;

/** A service with all of its regions. */
export class Shortline {
  /** The server that the user named. */
  server: string;
  /** The known servers, in the order in which they are tried. `server` is always among them. */
  servers: string[];
  key: string;
  timeout: number;
  /** The newest point in history that this client has seen. Reads send it, so no region returns older data. */
  token = "";
  /** The region that gave the last answer; empty before the first. */
  region = "";
  /** Its base URL. */
  from = "";
  #writes = 0;

  constructor(options: Options) {
    let server = options?.server;
    if (globalThis.location && /^($|[./])/.test(server)) server = new URL(server || "/", location.href).href;
    if (!isHTTP(server)) throw new TypeError('server must be a URL such as "https://queues.example.org"');
    this.server = trim(server);
    this.servers = [this.server];
    this.key = options.key ?? "";
    this.timeout = options.timeout ?? 10_000;
  }

  /** Any read, by its path and query: `get("/v1/stores/berlin-7/stats")`. An answer that is not JSON gives null. */
  async get<T = any>(path: string, options?: CallOptions): Promise<T> {
    return (await this.#call<T>(path, options)).body as T;
  }

  /** The nearest stores, with their lines. */
  async nearby(query: api.NearbyQuery, options?: CallOptions): Promise<api.NearbyAnswer> {
    return json(await this.#call(withQuery("/v1/nearby", { ...query, fields: query.fields?.toString() }), options));
  }

  /** Stores by name or address, the best and nearest first. */
  async search(query: api.SearchQuery, options?: CallOptions): Promise<api.SearchAnswer> {
    return json(await this.#call(withQuery("/v1/search", query), options));
  }

  /** The line of one store. */
  async queue(id: string, options?: CallOptions): Promise<api.Queue & api.Reported> {
    return json(await this.#call(storePath(id) + "/queue", options));
  }

  /** Reports a line, with a key of scope queue:write. It is applied once, however often it had to be sent. */
  async setQueue(id: string, report: api.Report, options?: WriteOptions): Promise<api.ReportAnswer> {
    // Plain http pages have no crypto.randomUUID.
    const idempotencyKey = options?.idempotencyKey || crypto.getRandomValues(new Uint32Array(4)).join("-");
    const call: Call = { ...options, method: "POST", body: report, idempotencyKey };
    return json(await this.#call(storePath(id) + "/queue", call));
  }

  /** One store, and its etag. */
  async store(id: string, options?: CallOptions): Promise<api.StoreAnswer> {
    return tagged(await this.#call(storePath(id), options));
  }

  /** Creates a store or replaces all of it, with a key of scope stores:write. */
  async putStore(store: api.Store, options?: Conditions): Promise<api.StoreAnswer> {
    return tagged(await this.#call(storePath(store.id), { ...options, method: "PUT", body: store }));
  }

  /** Deletes a store and its line, with a key of scope stores:write. */
  async deleteStore(id: string, options?: Conditions): Promise<void> {
    await this.#call(storePath(id), { ...options, method: "DELETE" });
  }

  /** Follows lines until the feed is closed. */
  live(options: LiveOptions): LiveFeed {
    return new LiveFeed(this, options);
  }

  /**
   * Learns the regions, so that the client can fail over. It returns their base URLs, best first, or none if no server
   * answers. The server `failed` is asked only if no other is known.
   */
  async route(place?: api.Place, failed?: string, options?: CallOptions): Promise<string[]> {
    const path = withQuery("/v1/route", { lat: place?.lat, lng: place?.lng });
    const others = [...new Set([...this.servers, this.server])].filter((s) => s !== failed);
    for (const server of others.length > 0 ? others : [this.server]) {
      try {
        const { body } = await this.#once<{ regions: Region[] }>(server, path, { ...options }, 3_000);
        const urls = adopt(this, body?.regions);
        if (urls.length > 0) return urls;
      } catch (e) {
        if (options?.signal?.aborted) throw e;
      }
    }
    return [];
  }

  async #call<T>(path: string, call: Call = {}): Promise<Answer<T>> {
    if (call.ifMatch === "") throw new TypeError("ifMatch is empty");
    const failures = new Failures();
    let maybeApplied = false;
    for (let attempt = 1; ; attempt++) {
      const server = failures.next(this.servers);
      try {
        return await this.#once(server, path, call, this.timeout);
      } catch (e) {
        const problem = e instanceof ShortlineProblem ? e : undefined;
        if (maybeApplied && problem?.status === 412) throw outcomeUnknown();
        if (maybeApplied && problem?.status === 404 && call.method === "DELETE") {
          return { headers: new Headers(), body: null };
        }
        if (problem?.type.endsWith("/token-lost")) this.token = "";
        else if (problem && !problem.passing) throw e;
        else maybeApplied ||= !wroteNothing(problem);
        failures.add(server, e);
        if (attempt >= attempts || failures.pause(...this.servers) > patience) throw e;
        await this.#prepareRetry(failures, attempt, call.signal);
      }
    }
  }

  /** Waits as long as Retry-After asks, looks for other regions, and backs off if all of them have failed. */
  async #prepareRetry(failures: Failures, attempt: number, signal?: AbortSignal): Promise<void> {
    for (let pause; (pause = failures.pause(...this.servers)) > 0; ) await sleep(Math.ceil(pause), signal);
    if (!failures.pausing) await this.route(undefined, failures.servers.at(-1), { signal });
    const again = failures.servers.includes(failures.next(this.servers));
    if (again) await sleep(2 ** attempt * 100 * (0.5 + Math.random()), signal);
  }

  async #once<T>(server: string, path: string, call: Call, timeout: number): Promise<Answer<T>> {
    const headers = Object.entries({
      ...bearer(this.key),
      "Shortline-Token": this.token,
      "Content-Type": call.body && "application/json",
      "Idempotency-Key": call.idempotencyKey,
      "If-Match": call.ifMatch,
      "If-None-Match": call.ifNoneMatch,
    }).filter((header): header is [string, string] => !!header[1]);
    const { method = "GET", signal } = call;
    const init = { method, signal, headers: Object.fromEntries(headers), body: JSON.stringify(call.body) };
    const writes = this.#writes;
    const answer = await request<T>(server + path, init, timeout);
    // A read has an old token if a write overtook it, or if it came from a cache.
    const stale = writes !== this.#writes || answer.headers.get("Cache-Control")?.includes("max-age");
    if (call.method) this.#writes++;
    if (call.method || !stale) this.token = answer.headers.get("Shortline-Token") ?? this.token;
    this.region = answer.headers.get("Shortline-Region") ?? this.region;
    this.from = server;
    return answer;
  }
}

function storePath(id: string): string {
  if (/^\.{0,2}$/.test(id ?? "")) throw new TypeError(`"${id}" is not the id of a store`);
  return "/v1/stores/" + encodeURIComponent(id);
}

function json<T>({ body }: Answer<T>): T {
  if (body === null) throw new Error("the answer is not JSON; is it a Shortline server?");
  return body;
}

const tagged = (answer: Answer<api.Store>) => ({ store: json(answer), etag: answer.headers.get("ETag") ?? "" });

/** A node's 503 promises that. A proxy's does not. */
const wroteNothing = (p?: ShortlineProblem) => p?.status === 429 || (p?.status === 503 && p.type !== "about:blank");

/** A retry may have failed its condition only because the first attempt was applied. That is no conflict. */
function outcomeUnknown(): ShortlineProblem {
  const detail = "an answer was lost, and the store has changed since, perhaps by this write; read it again";
  return new ShortlineProblem({ type: "/problems/outcome-unknown", detail }, 504);
}
