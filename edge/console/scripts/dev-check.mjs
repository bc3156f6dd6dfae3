// Checks that "npm run dev" can serve every source file. It resolves imports differently from a build.
import { readdirSync } from "node:fs";
import { createServer } from "vite";

const server = await createServer({ server: { middlewareMode: true, ws: false, watch: null }, logLevel: "silent" });
try {
  const sources = readdirSync("src", { recursive: true }).filter((name) => /\.tsx?$/.test(name));
  for (const name of sources) await server.transformRequest(`/src/${name}`);
} finally {
  await server.close();
}
