// Chooses, loads and keeps the street tiles of the plain surface.
import { clamp, copies, scale, toX, toY, type Camera } from "../camera";
import { retryAfter, type Archive } from "./archive";
import { decode, type Drawing } from "./decode";
import { layers } from "./layers";

/** x goes on past the edge of the world, into its copies. */
export interface Square {
  z: number;
  x: number;
  y: number;
}
export type Tile = Square & { drawings: Drawing[] };

/** How many tiles stay in memory, besides those in view. */
const spare = 32;
/** The coarsest level that has side streets. */
const sideStreets = 12;

const wrapped = ({ z, x, y }: Square) => [z, x & (2 ** z - 1), y] as const;
const key = (square: Square) => wrapped(square).join("/");

export class Tiles {
  /** The oldest first. null: the file does not have the tile. */
  private readonly kept = new Map<string, Drawing[] | null>();
  private readonly life = new AbortController();
  private loading: Promise<void> | null = null;
  private retry = 0;

  constructor(private archive: Archive, private camera: () => Camera, private arrived: () => void) {}

  /** What to draw, coarse before fine. A coarser tile stands in for one that has not come yet. */
  inView(): Tile[] {
    const found = new Map<string, Tile>();
    for (let s of this.squares(this.level())) {
      while (s.z > 0 && !this.kept.has(key(s))) s = { z: s.z - 1, x: s.x >> 1, y: s.y >> 1 };
      const drawings = this.kept.get(key(s));
      if (drawings) found.set(`${key(s)}/${s.x}`, { ...s, drawings });
    }
    return [...found.values()].sort((a, b) => a.z - b.z);
  }

  /** Loads what the view lacks, one tile at a time. It resolves after a failure too, and tries again later. */
  load(): Promise<void> {
    clearTimeout(this.retry);
    return (this.loading ??= this.loadMissing()
      .catch(() => void (this.life.signal.aborted || (this.retry = window.setTimeout(() => this.load(), retryAfter))))
      .finally(() => (this.loading = null)));
  }

  close(): void {
    this.life.abort();
    clearTimeout(this.retry);
    this.kept.clear();
  }

  private async loadMissing(): Promise<void> {
    for (;;) {
      // A coarse tile comes first: it fills a phone's map for a fraction of the bytes.
      const level = this.level();
      const wanted = [...this.squares(clamp(sideStreets, level - 2, level)), ...this.squares(level)];
      const next = wanted.find((square) => !this.kept.has(key(square)));
      if (!next) return;
      const bytes = await this.archive.tile(...wrapped(next), this.life.signal);
      this.life.signal.throwIfAborted();
      const unused = [...this.kept.keys()].filter((old) => !wanted.some((square) => key(square) === old));
      unused.slice(0, -spare).forEach((old) => this.kept.delete(old));
      this.kept.set(key(next), bytes && decode(bytes, layers(this.archive.info.schema)));
      this.arrived();
    }
  }

  private level(): number {
    return Math.min(Math.floor(this.camera().zoom), this.archive.info.max_zoom);
  }

  /** The squares of a level that are in view and in the file's bounds, from the middle outwards. */
  private squares(z: number): Square[] {
    if (z < this.archive.from) return [];
    const [c, n] = [this.camera(), 2 ** z];
    const [west, south, east, north] = this.archive.info.bounds;
    const span = (middle: number, pixels: number, low: number, high: number) => {
      const half = pixels / 2 / scale(c.zoom);
      const first = Math.floor(Math.max(middle - half, low) * n);
      return Array.from({ length: Math.ceil(Math.min(middle + half, high) * n) - first }, (_, i) => first + i);
    };
    const columns = copies(c).flatMap((copy) => span(c.x, c.width, toX(west) + copy, toX(east) + copy));
    const all = span(c.y, c.height, toY(north), toY(south)).flatMap((y) => columns.map((x) => ({ z, x, y })));
    const distance = (s: Square) => Math.hypot(s.x + 0.5 - c.x * n, s.y + 0.5 - c.y * n);
    return all.sort((a, b) => distance(a) - distance(b));
  }
}
