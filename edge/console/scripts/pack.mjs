// pack DIR prepares a built folder for embedding. It replaces each file with a gzipped copy if that is smaller. The
// node unpacks it for the few clients that need that. It also writes the hash of the build's sources.
import { readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { gzipSync } from "node:zlib";
import { sourceHash } from "./hash.mjs";

const [dir] = process.argv.slice(2);
if (!dir) throw new Error("usage: node scripts/pack.mjs DIR");
let total = 0;
for (const entry of readdirSync(dir, { recursive: true, withFileTypes: true })) {
  if (!entry.isFile()) continue;
  const path = join(entry.parentPath, entry.name);
  const plain = readFileSync(path);
  const packed = gzipSync(plain, { level: 9 });
  if (packed.length < plain.length) {
    rmSync(path);
    writeFileSync(path + ".gz", packed);
  }
  total += Math.min(packed.length, plain.length);
}
writeFileSync(join(dir, "sources.sha256"), sourceHash() + "\n");
console.log(`${relative(".", dir)}: ${(total / 1000).toFixed(0)} kB gzipped`);
if (total > 1_200_000) throw new Error("the console is larger than 1.2 MB");
