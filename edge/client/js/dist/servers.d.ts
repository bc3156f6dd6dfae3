export interface Region {
    url?: string;
}
export declare const trim: (url: string) => string;
export declare const isHTTP: (url: string) => boolean;
/**
 * Makes the regions the client's servers, and returns their URLs. The server that the user named stays in the list. A
 * node may not know that it is behind a proxy. Then it advertises either its loopback address, which is dropped, or the
 * proxy's bare host, which is read as the named server.
 */
export declare function adopt(client: {
    server: string;
    servers: string[];
}, regions?: Region[] | null): string[];
/** The servers that have failed one call or feed, and the pauses that they asked for with Retry-After. */
export declare class Failures {
    #private;
    /** The latest is last. */
    servers: string[];
    add(server: string, error?: unknown): void;
    /** Milliseconds until one of the servers may be asked. */
    pause(...servers: string[]): number;
    /** Whether any server's Retry-After is still running. */
    get pausing(): boolean;
    /** Of the servers that may be asked: the first that has not failed, or else the one that failed longest ago. */
    next(servers: string[]): string;
}
