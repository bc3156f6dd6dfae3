import { defineConfig, type Plugin } from "vite";
import { apps } from "./scripts/apps.ts";

// A node to develop against: bin/shortline serve --demo --simulate. The page is then at http://localhost:5173.
const node = "http://127.0.0.1:8080";

// The development server ignores the build's "external". It must be told that the client exists; the proxy serves it.
const servedClient: Plugin = {
  name: "served-client",
  apply: "serve",
  resolveId: (id) => (id === "/shortline.js" ? id : null),
  load: (id) => (id === "/shortline.js" ? "" : null),
};

export default defineConfig({
  base: "./", // a proxy may serve the node under a path
  plugins: [apps(), servedClient],
  build: {
    outDir: "dist",
    target: "es2022",
    assetsInlineLimit: 0, // the page's policy forbids inline code, and separate files can be cached
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    chunkSizeWarningLimit: 2000,
    rollupOptions: {
      input: { index: "index.html", till: "till.html", "shop-page": "src/shop/main.ts" },
      external: ["/shortline.js"], // served by the node, for others too
      makeAbsoluteExternalsRelative: false,
      output: {
        paths: { "/shortline.js": "../shortline.js" }, // as seen from assets/
        codeSplitting: {
          groups: [
            { name: "maplibre", test: /node_modules\/maplibre-gl\// }, // it rarely changes
            // Few files for the first screen: HTTP/1.1 fetches six at a time.
            { name: "common", test: /node_modules\/preact\/|src\/languages\/(?!voice)/, tags: ["$initial"] },
            { name: "parts", test: /src\/(api|ui|map)\//, tags: ["$initial"] },
          ],
        },
      },
    },
  },
  server: {
    proxy: Object.fromEntries(
      ["/v1", "/admin", "/shortline.js", "/streets/", "/docs", "/openapi.json"]
        .map((path) => [path, { target: node, ws: true, changeOrigin: true }]),
    ),
  },
});
