// A real nginx that serves a node under /queues/, configured as docs/operations/proxies.md says.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "@playwright/test";

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}

/** Runs `use` with the base URL of the node behind nginx. There is no TLS here; TestProxies has it. */
export async function behindNginx(node: string, use: (base: string) => Promise<void>): Promise<void> {
  const port = await freePort();
  const page = readFileSync("../../../docs/operations/proxies.md", "utf8");
  const site = [...page.matchAll(/```nginx\n(.*?)```/gs)]
    .find((block) => block[1].includes("/queues/"))![1]
    .replace(/listen .*/, `listen 127.0.0.1:${port};`)
    .replace(/ssl_certificate.*/g, "")
    .replace(/(\s*server 127.*)+/, ` server ${new URL(node).host};`);
  const temp = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path t;`).join(" ");
  const dir = mkdtempSync(join(tmpdir(), "shortline-nginx-"));
  const logs = "access_log off; error_log stderr crit;"; // some tests take the node away
  const config = `daemon off; master_process off; pid pid; events {} http { ${logs} ${temp} ${site} }`;
  writeFileSync(join(dir, "config"), config);
  const env = { PATH: `${process.env.PATH}:/usr/sbin` };
  const child = spawn("nginx", ["-e", "stderr", "-p", dir, "-c", "config"], { env, stdio: "inherit" });
  const ended = once(child, "close");
  try {
    await expect.poll(() => fetch(`http://127.0.0.1:${port}/queues/healthz`).then((r) => r.status, () => 0)).toBe(200);
    await use(`http://shop.localhost:${port}/queues`); // Chromium finds it on loopback; to the node it is any name
  } finally {
    child.kill("SIGKILL");
    await ended;
    rmSync(dir, { recursive: true, force: true });
  }
}
