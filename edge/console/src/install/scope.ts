// What the service workers use of their global scope. TypeScript cannot load its own types beside those of the DOM.

export interface WorkerEvent {
  request: Request;
  waitUntil(work: Promise<unknown>): void;
  respondWith(response: Promise<Response>): void;
}

export interface WorkerScope {
  addEventListener(type: "install" | "activate" | "fetch" | "sync", listener: (event: WorkerEvent) => void): void;
  skipWaiting(): Promise<void>;
}
