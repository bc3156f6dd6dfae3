/**
 * Keeps every answer to a request with a key out of the browser's HTTP cache. Nodes let browsers keep some answers,
 * and the next person at this device could read those without the key. This covers /shortline.js and all views.
 */
export function neverCacheWithKey(): void {
  const plain = window.fetch;
  window.fetch = (input, init) =>
    plain(input, new Headers(init?.headers).has("Authorization") ? { ...init, cache: "no-store" } : init);
}
