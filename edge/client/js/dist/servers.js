// Which server to ask next, and when.
import { ShortlineProblem } from "./problem.js";
export const trim = (url) => url.replace(/\/+$/, "");
export const isHTTP = (url) => /^https?:\/\/[^/]+/i.test(url);
const onLoopback = (url) => /^https?:\/\/(localhost|127(\.\d+){3}|\[::1\])(:|\/|$)/i.test(url);
/**
 * Makes the regions the client's servers, and returns their URLs. The server that the user named stays in the list. A
 * node may not know that it is behind a proxy. Then it advertises either its loopback address, which is dropped, or the
 * proxy's bare host, which is read as the named server.
 */
export function adopt(client, regions) {
    const named = client.server;
    const urls = (regions ?? [])
        .map((region) => trim(region.url ?? ""))
        .filter((url) => isHTTP(url) && (onLoopback(named) || !onLoopback(url)))
        .map((url) => (url.split("://")[1] === named.split("/")[2] ? named : url));
    if (urls.length > 0)
        client.servers = [...new Set([...urls, named])];
    return [...new Set(urls)];
}
/** The servers that have failed one call or feed, and the pauses that they asked for with Retry-After. */
export class Failures {
    /** The latest is last. */
    servers = [];
    #until = new Map();
    add(server, error) {
        this.servers = [...this.servers.filter((s) => s !== server), server];
        if (error instanceof ShortlineProblem)
            this.#until.set(server, performance.now() + error.retryAfter * 1000);
    }
    /** Milliseconds until one of the servers may be asked. */
    pause(...servers) {
        return Math.max(0, Math.min(...servers.map((s) => this.#until.get(s) ?? 0)) - performance.now());
    }
    /** Whether any server's Retry-After is still running. */
    get pausing() {
        return [...this.#until.keys()].some((s) => this.pause(s) > 0);
    }
    /** Of the servers that may be asked: the first that has not failed, or else the one that failed longest ago. */
    next(servers) {
        const order = (s) => this.servers.indexOf(s);
        return [...servers].sort((a, b) => this.pause(a) - this.pause(b) || order(a) - order(b))[0];
    }
}
