export { Shortline } from "./client.js";
export { LiveFeed } from "./live.js";
export { ShortlineProblem } from "./problem.js";
