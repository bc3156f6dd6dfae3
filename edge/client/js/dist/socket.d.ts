import { ShortlineProblem } from "./problem.js";
export interface Connection {
    server: string;
    /** Nothing is called after it. */
    close(): void;
}
export interface Listener<Message> {
    /** Returns what to send first. */
    open(): object[];
    message(message: Message): void;
    /** Called once at most. `refused` says that the handshake failed. */
    lost(error: Error, refused: boolean): void;
}
export declare function connect<Message>(server: string, key: string, on: Listener<Message>): Connection;
/** Finds out by plain requests why a handshake failed, because WebSocket does not tell. */
export declare function refusal(server: string, key: string, follow: object, signal: AbortSignal): Promise<ShortlineProblem | undefined>;
