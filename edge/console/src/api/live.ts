// Live queues for all parts of the page, over one connection that fails over between regions.
import { useEffect, useRef } from "preact/hooks";
import type { LiveFeed, Queue } from "/shortline.js";
import { answered, probe, service } from "./service";

/** The most stores that a node lets one connection follow. */
export const mostFollowed = 1000;

type Tell = (queue: Queue) => void;

interface Follower {
  ids: string[];
  tell: Tell;
}

const followers = new Set<Follower>();
const newest = new Map<string, Queue>();
let feed: LiveFeed | null = null;
let following = "";
let timer = 0;

/** Updates the subscription after a short delay, to batch changes. The old feed stays until the new one has started. */
function later(): void {
  clearTimeout(timer);
  timer = window.setTimeout(connect, 200);
}

function connect(): void {
  // Short lists come first: they are the stores that people look at. The map's dots come last and may not all fit.
  const ids = [...new Set([...followers].sort((a, b) => a.ids.length - b.ids.length).flatMap((f) => f.ids))]
    .slice(0, mostFollowed)
    .sort();
  const wanted = ids.join(" ");
  if (wanted === following) return;
  following = wanted;
  const before = feed;
  feed = null;
  if (ids.length === 0) {
    before?.close();
    newest.clear();
    return;
  }
  const keep = new Set(ids);
  for (const id of newest.keys()) if (!keep.has(id)) newest.delete(id);
  const mine = service.live({
    stores: ids,
    onSnapshot: (s) => {
      before?.close();
      if (feed !== mine) return;
      answered(s.region, s.server);
      s.stores.forEach(take);
    },
    onChange: (q) => feed === mine && take(q),
    onLost: () => feed === mine && probe(),
    onEnd: (e) => {
      before?.close();
      if (feed === mine) [feed, following] = [null, ""];
      console.warn("live updates ended:", e.message);
    },
  });
  feed = mine;
}

function take(q: Queue): void {
  newest.set(q.id, q);
  for (const f of followers) if (f.ids.includes(q.id)) f.tell(q);
}

/** Calls tell with each store's current queue and every change, until the component unmounts or the ids change. */
export function useLive(ids: string[], tell: Tell): void {
  const last = useRef(tell);
  last.current = tell;
  useEffect(() => {
    if (ids.length === 0) return;
    const f: Follower = { ids, tell: (q) => last.current(q) };
    followers.add(f);
    later();
    for (const id of ids) {
      const known = newest.get(id);
      if (known) f.tell(known);
    }
    return () => {
      followers.delete(f);
      later();
    };
  }, [ids.join(" ")]);
}
