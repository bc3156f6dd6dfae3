import type * as api from "./api.js";
import { LiveFeed, type LiveOptions } from "./live.js";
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
/** A service with all of its regions. */
export declare class Shortline {
    #private;
    /** The server that the user named. */
    server: string;
    /** The known servers, in the order in which they are tried. `server` is always among them. */
    servers: string[];
    key: string;
    timeout: number;
    /** The newest point in history that this client has seen. Reads send it, so no region returns older data. */
    token: string;
    /** The region that gave the last answer; empty before the first. */
    region: string;
    /** Its base URL. */
    from: string;
    constructor(options: Options);
    /** Any read, by its path and query: `get("/v1/stores/berlin-7/stats")`. An answer that is not JSON gives null. */
    get<T = any>(path: string, options?: CallOptions): Promise<T>;
    /** The nearest stores, with their lines. */
    nearby(query: api.NearbyQuery, options?: CallOptions): Promise<api.NearbyAnswer>;
    /** Stores by name or address, the best and nearest first. */
    search(query: api.SearchQuery, options?: CallOptions): Promise<api.SearchAnswer>;
    /** The line of one store. */
    queue(id: string, options?: CallOptions): Promise<api.Queue & api.Reported>;
    /** Reports a line, with a key of scope queue:write. It is applied once, however often it had to be sent. */
    setQueue(id: string, report: api.Report, options?: WriteOptions): Promise<api.ReportAnswer>;
    /** One store, and its etag. */
    store(id: string, options?: CallOptions): Promise<api.StoreAnswer>;
    /** Creates a store or replaces all of it, with a key of scope stores:write. */
    putStore(store: api.Store, options?: Conditions): Promise<api.StoreAnswer>;
    /** Deletes a store and its line, with a key of scope stores:write. */
    deleteStore(id: string, options?: Conditions): Promise<void>;
    /** Follows lines until the feed is closed. */
    live(options: LiveOptions): LiveFeed;
    /**
     * Learns the regions, so that the client can fail over. It returns their base URLs, best first, or none if no server
     * answers. The server `failed` is asked only if no other is known.
     */
    route(place?: api.Place, failed?: string, options?: CallOptions): Promise<string[]>;
}
