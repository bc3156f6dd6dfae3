import type { Area, Line, LiveStore } from "./api.js";
import type { Shortline } from "./client.js";
/** The state of stores. It comes at the start, after each reconnection, and when the stores of an area change. */
export interface Snapshot {
    /** All stores of the area, nearest first; or up to 200 of those followed by id. */
    stores: LiveStore[];
    /** Ids that are followed, but that no store has. */
    missing: string[];
    /** Whether it is a snapshot of the area. */
    area: boolean;
    /** The region that answered. */
    region: string;
    /** Its base URL. */
    server: string;
}
export interface LiveOptions {
    /** Ids to follow. */
    stores?: string[];
    /** A place whose nearest stores are followed. */
    area?: Area;
    /** Closes the feed. */
    signal?: AbortSignal;
    onSnapshot?: (snapshot: Snapshot) => void;
    /** A line has changed: by a report, because time has passed, or because the store opened or closed. */
    onChange?: (line: Line) => void;
    /** A store was deleted. */
    onRemoved?: (id: string) => void;
    /** The connection is lost. The feed reconnects, and a snapshot follows. */
    onLost?: (error: Error) => void;
    /** The service refuses permanently, for example because of the key. No more events follow. */
    onEnd?: (error: Error) => void;
}
/** Lines as they change, over one WebSocket at a time. Shortline.live makes it. */
export declare class LiveFeed {
    #private;
    constructor(client: Shortline, options: LiveOptions);
    /** Ends the feed. Nothing is called after it. */
    close(): void;
}
