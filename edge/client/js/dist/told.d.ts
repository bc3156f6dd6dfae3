import type { Line } from "./api.js";
/** What a feed has delivered for each store, so that it does not go back in time after a move to a lagging node. */
export declare class Told {
    #private;
    /** Starts to hold older lines back. Those that nothing replaces in time go to `release`. */
    moved(release: (line: Line) => void): void;
    stop(): void;
    /** Returns the line, or the last delivered one if this one is held back. */
    newest(line: Line): Line;
    forget(id: string): void;
    keepOnly(ids: Set<string>): void;
}
