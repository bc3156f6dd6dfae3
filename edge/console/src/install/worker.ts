// The service worker of the people's page. It caches only the page and the files that the page names: no API response,
// street tile or other page. It is not tied to a build, so it follows both upgrades and rollbacks.
import type { WorkerEvent, WorkerScope } from "./scope";

declare const self: WorkerScope;

const page = new URL(".", location.href).href;
const client = `${page}shortline.js`;
const cacheName = `shortline-app ${page}`;

/** Milliseconds that the network gets before the cached copy is used. */
const patience = 300;

const cached = (url: string) => caches.match(url, { cacheName, ignoreVary: true }).catch(() => undefined);

/** Caches a page after all of its files, so a failure leaves the previous page whole. */
async function keepPage(response: Response): Promise<void> {
  const html = await response.clone().text();
  const assets = [...html.matchAll(/"\.\/(assets\/[^"]+\.(?:js|css|svg))"/g)].map((match) => page + match[1]);
  if (!response.ok || response.redirected || assets.length === 0) throw new Error("this is not the page");
  const files = [...new Set([...assets, client])];
  await navigator.locks.request(cacheName, async () => {
    const cache = await caches.open(cacheName);
    const had = (await cache.keys()).map((request) => request.url);
    await cache.addAll(files.filter((url) => !had.includes(url)));
    await cache.put(page, response);
    for (const url of had) if (url !== page && !files.includes(url)) await cache.delete(url, { ignoreVary: true });
  });
}

async function keepClient(response: Response): Promise<void> {
  if (response.ok && !response.redirected) await (await caches.open(cacheName)).put(client, response);
}

/** Answers from the network if it is quick, else from the cache. The cache is refreshed either way. */
async function newest(event: WorkerEvent, url: string, keep: typeof keepPage): Promise<Response> {
  const fresh = fetch(event.request);
  const kept = fresh.then((response) => keep(response.clone())).catch(() => {});
  event.waitUntil(kept);
  if (event.request.destination === "") return kept.then(() => fresh); // the page looks for a new release
  const old = await cached(url);
  if (!old) return fresh;
  return Promise.race([
    fresh.then((response) => (response.status >= 500 ? old : response), () => old),
    new Promise<Response>((done) => setTimeout(done, patience, old)),
  ]);
}

self.addEventListener("install", (event) => event.waitUntil(fetch(page).then(keepPage).then(() => self.skipWaiting())));
self.addEventListener("fetch", (event) => {
  const [url] = event.request.url.split(/[?#]/);
  if (event.request.method !== "GET") return;
  if (url === page) event.respondWith(newest(event, page, keepPage));
  else if (url === client) event.respondWith(newest(event, client, keepClient));
  else if (url.startsWith(`${page}assets/`)) event.respondWith(cached(url).then((hit) => hit ?? fetch(event.request)));
});
