export type * from "./api.js";
export { Shortline, type CallOptions, type Conditions, type Options, type WriteOptions } from "./client.js";
export { LiveFeed, type LiveOptions, type Snapshot } from "./live.js";
export { ShortlineProblem } from "./problem.js";
