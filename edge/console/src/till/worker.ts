// The till's service worker. It opens the page without a network, and sends taps after the page was closed.
import type { WorkerScope } from "../install/scope";
import { sendAll } from "./sender";
import { openStorage } from "./storage";

/** The hashed files of this build's page; see scripts/apps.ts. */
declare const TILL_ASSETS: string[];
declare const self: WorkerScope;

const base = new URL(".", location.href).href.slice(0, -1);
const page = `${base}/till`;
const files = [...TILL_ASSETS, "shortline.js", "till.webmanifest"].map((name) => `${base}/${name}`);
const cachePrefix = `shortline-till ${base} `;
const cacheName = cachePrefix + TILL_ASSETS.join();

/** Caches the page and its files. It refuses a page of another build, which a node may serve during an upgrade. */
async function fillCache(): Promise<void> {
  const response = await fetch(page, { cache: "reload" });
  const html = await response.clone().text();
  if (!TILL_ASSETS.every((name) => html.includes(name))) throw new Error("the page is of another build");
  const cache = await caches.open(cacheName);
  await cache.addAll(files);
  await cache.put(page, response);
}

async function dropOldCaches(): Promise<void> {
  for (const name of await caches.keys()) {
    if (name.startsWith(cachePrefix) && name !== cacheName) await caches.delete(name);
  }
}

async function send(): Promise<void> {
  if (!(await sendAll(base, await openStorage(base)))) throw new Error("no connection"); // the browser tries again
}

self.addEventListener("install", (event) => event.waitUntil(fillCache().then(() => self.skipWaiting())));
self.addEventListener("activate", (event) => event.waitUntil(dropOldCaches()));
self.addEventListener("sync", (event) => event.waitUntil(send()));
self.addEventListener("fetch", (event) => {
  const [url] = event.request.url.split(/[?#]/);
  if (url !== page && !files.includes(url)) return;
  event.respondWith(caches.match(url, { cacheName, ignoreVary: true }).then((hit) => hit ?? fetch(event.request)));
  if (url === page) event.waitUntil(fillCache().catch(() => {})); // its policy names the regions, which may change
});
