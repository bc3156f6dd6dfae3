import type { Line } from "./api.js";

/**
 * How long older values are held back after a reconnection, in milliseconds. A lagging node catches up sooner. If it
 * does not, the newer value was lost in a failover or dated by a fast clock, and the node's value counts.
 */
const holdBack = 10_000;

const time = (line: Line) => (line.updated_at ? Date.parse(line.updated_at) : 0);

/** What a feed has delivered for each store, so that it does not go back in time after a move to a lagging node. */
export class Told {
  #lines = new Map<string, Line>();
  /** The stores on which the new node has not caught up yet, each with the older line that it sent. */
  #held = new Map<string, Line | null>();
  #timer?: ReturnType<typeof setTimeout>;

  /** Starts to hold older lines back. Those that nothing replaces in time go to `release`. */
  moved(release: (line: Line) => void): void {
    this.stop();
    for (const id of this.#lines.keys()) this.#held.set(id, null);
    this.#timer = setTimeout(() => {
      for (const [id, line] of this.#held) {
        this.#held.delete(id);
        if (line) release(this.newest(line));
      }
    }, holdBack);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#held.clear();
  }

  /** Returns the line, or the last delivered one if this one is held back. */
  newest(line: Line): Line {
    const before = this.#lines.get(line.id);
    if (before && this.#held.has(line.id) && time(line) < time(before)) {
      this.#held.set(line.id, line);
      return before;
    }
    this.#held.delete(line.id);
    this.#lines.set(line.id, { ...line }); // a copy, because the app may change what it gets
    return line;
  }

  forget(id: string): void {
    this.#lines.delete(id);
    this.#held.delete(id);
  }

  keepOnly(ids: Set<string>): void {
    for (const id of this.#lines.keys()) if (!ids.has(id)) this.forget(id);
  }
}
