// Reads tiles from the node's PMTiles file, by range requests.
import { PMTiles, type Source } from "pmtiles";
import { clamp } from "../camera";
import type { Schema } from "./layers";

/** The answer of streets/map.json; see edge/streets_archive.go. */
export interface ArchiveInfo {
  file: string;
  schema: Schema;
  min_zoom: number;
  max_zoom: number;
  bounds: [west: number, south: number, east: number, north: number];
  credit: { text: string; url?: string }[];
}

/** Milliseconds after which a tile that failed is asked for again. */
export const retryAfter = 3000;

export class Archive {
  /** The lowest zoom that draws streets. Below it, an extract's tiles may lack everything around the extract. */
  readonly from: number;
  private reader: PMTiles;

  constructor(readonly info: ArchiveInfo) {
    const fillsATile = Math.floor(Math.log2(360 / (info.bounds[2] - info.bounds[0])));
    this.from = clamp(Math.min(fillsATile, 10), info.min_zoom, info.max_zoom);
    this.reader = new PMTiles(source(`streets/${info.file}`));
  }

  /** Returns an unpacked tile, or null if the file does not have it. */
  async tile(z: number, x: number, y: number, signal: AbortSignal): Promise<Uint8Array | null> {
    try {
      const tile = await this.reader.getZxy(z, x, y, signal);
      return tile ? new Uint8Array(tile.data) : null;
    } catch (e) {
      if (!signal.aborted) this.reader = new PMTiles(this.reader.source); // a reader remembers its failures
      throw e;
    }
  }
}

function source(url: string): Source {
  return {
    getKey: () => url,
    async getBytes(offset, length, signal) {
      // Each range has its own URL: browsers make requests for one URL wait for each other in their cache.
      const headers = { Range: `bytes=${offset}-${offset + length - 1}` };
      const response = await fetch(`${url}?at=${offset}`, { signal, headers });
      if (response.status === 206) return { data: await response.arrayBuffer() };
      await response.body?.cancel(); // it may be the whole planet
      throw new Error(`${url} answers ${response.status} to a range request`);
    },
  };
}
