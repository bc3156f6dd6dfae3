// Builds a service worker and a manifest each for the people's page and the till, to make them installable.
import { build, type Plugin, type Rolldown } from "vite";

export function apps(): Plugin {
  return {
    name: "apps",
    enforce: "post",
    async generateBundle(_, bundle) {
      const emit = (fileName: string, source: string) => this.emitFile({ type: "asset", fileName, source });
      // The till imports nothing lazily, so its page names every asset that it needs.
      const page = String((bundle["till.html"] as Rolldown.OutputAsset).source);
      const assets = [...page.matchAll(/"\.\/(assets\/[^"]+)"/g)].map((match) => match[1]);
      emit("till-worker.js", await worker("src/till/worker.ts", { TILL_ASSETS: JSON.stringify(assets) }));
      emit("till.webmanifest", manifest("till", assets));
      emit("app-worker.js", await worker("src/install/worker.ts"));
      emit("app.webmanifest", manifest("./", assets));
    },
  };
}

/** A worker is one classic script, because not every browser runs modules as service workers. */
async function worker(entry: string, define: Record<string, string> = {}): Promise<string> {
  const [{ output }] = (await build({
    configFile: false,
    logLevel: "warn",
    define,
    build: { write: false, target: "es2022", lib: { entry, formats: ["iife"], name: "worker" } },
  })) as Rolldown.RolldownOutput[];
  return output[0].code;
}

function manifest(scope: string, assets: string[]): string {
  const icons = [192, 512].map((size) => ({
    src: assets.find((name) => name.includes(`icon-${size}-`)),
    sizes: `${size}x${size}`,
    type: "image/png",
    purpose: "any maskable",
  }));
  return JSON.stringify({ name: "Shortline", start_url: scope, scope, display: "standalone", icons });
}
