// Single requests and pauses, which a signal can end.
import { ShortlineProblem } from "./problem.js";
/** Sends one request and reads all of its answer. A refusal is thrown as a ShortlineProblem. */
export async function request(url, init, timeout) {
    const { signal } = init;
    if (signal?.aborted)
        throw signal.reason;
    const attempt = new AbortController(); // AbortSignal.any is too new for some browsers
    const abort = () => attempt.abort(signal?.reason);
    const timer = setTimeout(() => attempt.abort(new DOMException(`no answer from ${url}`, "TimeoutError")), timeout);
    signal?.addEventListener("abort", abort);
    try {
        const response = await fetch(url, { ...init, signal: attempt.signal });
        const { ok, status, headers } = response;
        const text = await response.text();
        if (!ok)
            throw new ShortlineProblem(parse(text), status, retryAfter(headers));
        return { headers, body: parse(text) };
    }
    finally {
        clearTimeout(timer);
        signal?.removeEventListener("abort", abort);
    }
}
function parse(text) {
    try {
        return JSON.parse(text);
    }
    catch {
        return null;
    }
}
/** Reads Retry-After, which is seconds or a date, as seconds up to a day. */
function retryAfter(headers) {
    const value = headers.get("Retry-After") ?? "";
    const now = Date.parse(headers.get("Date") ?? "") || Date.now();
    const seconds = /^\d+$/.test(value) ? Number(value) : (Date.parse(value) - now) / 1000;
    return seconds > 0 ? Math.min(seconds, 86_400) : 0;
}
/** Waits, and rejects with the signal's reason as soon as that aborts. */
export function sleep(ms, signal) {
    return new Promise((resolve, reject) => {
        if (signal?.aborted)
            return reject(signal.reason);
        const end = () => {
            clearTimeout(timer);
            signal?.removeEventListener("abort", end);
            if (signal?.aborted)
                reject(signal.reason);
            else
                resolve();
        };
        const timer = setTimeout(end, ms);
        signal?.addEventListener("abort", end);
    });
}
export const bearer = (key) => (key ? { Authorization: "Bearer " + key } : {});
/** Adds a query to a path. A list repeats its parameter, and null and undefined are left out. */
export function withQuery(path, query) {
    const params = new URLSearchParams();
    for (const [name, values] of Object.entries(query)) {
        for (const v of [values].flat())
            if (v != null)
                params.append(name, v instanceof Date ? v.toISOString() : v);
    }
    return params.toString() ? `${path}?${params}` : path;
}
