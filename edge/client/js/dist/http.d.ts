export interface Answer<T> {
    headers: Headers;
    /** null if the body is empty or not JSON. */
    body: T | null;
}
/** Sends one request and reads all of its answer. A refusal is thrown as a ShortlineProblem. */
export declare function request<T>(url: string, init: RequestInit, timeout: number): Promise<Answer<T>>;
/** Waits, and rejects with the signal's reason as soon as that aborts. */
export declare function sleep(ms: number, signal?: AbortSignal): Promise<void>;
export declare const bearer: (key: string) => Record<string, string>;
/** Adds a query to a path. A list repeats its parameter, and null and undefined are left out. */
export declare function withQuery(path: string, query: object): string;
