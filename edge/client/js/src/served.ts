// The entry of /shortline.js. Unlike a copy in an app's bundle, that file knows its server: the one that it came from.
import { Shortline as Client, type Options } from "./client.js";

export * from "./index.js";

export class Shortline extends Client {
  constructor(options: Partial<Options> = {}) {
    super({ ...options, server: options.server ?? new URL(".", import.meta.url).href });
  }
}
