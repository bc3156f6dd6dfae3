// Runs `shortline serve` and `shortline planet` as real processes, and drives them like any client.
import { spawn, type ChildProcess } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

export const program = resolve("../../../bin/shortline-tested"); // make browser builds it

/** The environment without the user's own settings, which the program would pick up. */
export const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("SHORTLINE_")));

export interface Store {
  id: string;
  name: string;
  lat: number;
  lng: number;
  address?: { street?: string; postcode?: string; city?: string; country?: string };
  phone?: string;
  hours?: string;
  timezone?: string;
  service_s?: number;
}

/** A node's API, as an administrator. */
export class Api {
  constructor(
    readonly url: string,
    readonly key: string,
  ) {}

  async ask(method: string, path: string, body?: string, type = "application/json"): Promise<any> {
    const answer = await fetch(this.url + path, {
      method,
      body,
      headers: { Authorization: `Bearer ${this.key}`, ...(body === undefined ? {} : { "Content-Type": type }) },
    });
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${await answer.text()}`);
    return answer.json();
  }

  async load(stores: Store[]): Promise<void> {
    const { rejected } = await this.ask(
      "POST", "/v1/stores:import", stores.map((s) => JSON.stringify(s)).join("\n"), "application/x-ndjson",
    );
    if (rejected !== 0) throw new Error(`${rejected} of ${stores.length} stores were rejected`);
  }

  report(id: string, length: number): Promise<unknown> {
    return this.say(id, { length });
  }

  /** Whether every store that is not closed has a known line. */
  async allReported(): Promise<boolean> {
    const { wait_s, open }: { wait_s: (number | null)[]; open: (boolean | null)[] } = await this.ask("GET", "/v1/map");
    return open.length > 0 && wait_s.every((w, i) => w !== null || open[i] === false);
  }

  /** Sends a store's report. See QueueBody at /docs. */
  say(id: string, report: Record<string, unknown>): Promise<unknown> {
    return this.ask("POST", `/v1/stores/${id}/queue`, JSON.stringify(report));
  }
}

/** A process with a folder of its own. */
interface Running {
  url: string;
  dir: string;
  end: () => Promise<void>;
}

/** Runs the program with a folder, until it has printed "ready URL". */
async function run(command: string, folder: string, ...args: string[]): Promise<Running> {
  const dir = mkdtempSync(join(tmpdir(), "shortline-e2e-"));
  chmodSync(dir, 0o755); // the databases of a planet run as another user
  const child = spawn(
    program, [command, folder, join(dir, "run"), ...args], { env, stdio: ["ignore", "pipe", "pipe"] },
  );
  const kill = () => child.kill("SIGTERM");
  process.once("exit", kill); // if the tests are interrupted
  let said = "";
  child.stderr.on("data", (text) => (said = (said + text).slice(-20_000)));
  const ended = new Promise<string>((done) => {
    child.once("error", (e) => done(e.message));
    child.once("close", (code, signal) => done(`it ended with ${code ?? signal}`));
  });
  const url = await Promise.race([
    readyLine(child), ended.then((how) => Promise.reject(new Error(`${program} ${command}: ${how}:\n${said}`))),
  ]);
  return {
    url,
    dir: join(dir, "run"),
    end: async () => {
      kill();
      const how = await ended;
      process.off("exit", kill);
      rmSync(dir, { recursive: true, force: true });
      if (how !== "it ended with 0") throw new Error(`${program} ${command}: ${how}:\n${said}`);
    },
  };
}

function readyLine(child: ChildProcess): Promise<string> {
  let printed = "";
  return new Promise((done) =>
    child.stdout!.on("data", (text) => {
      printed += text;
      const line = /^ready (\S+?)\/?$/m.exec(printed);
      if (line) done(line[1]);
    }),
  );
}

/** One node, with an API. */
export interface Node extends Api {
  end: () => Promise<void>;
}

export async function startNode(...args: string[]): Promise<Node> {
  const { url, dir, end } = await run(
    "serve", "--data", "--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0", "--live-drain=1s", ...args,
  );
  return Object.assign(new Api(url, readFileSync(join(dir, "admin.key"), "utf8").trim()), { end });
}

/** A region of planet.json; a part that has ended has null for its process. */
interface RegionState {
  name: string;
  nodes: { api: string; admin: string; pid: number | null }[];
  postgres: { pid: number | null };
  agent: { pid: number | null };
  redis: { pid: number | null }[];
}

export interface Planet {
  url: string;
  key: string;
  /** The addresses of all nodes. */
  hosts: string[];
  api: (region: string) => Api;
  primary: () => string;
  /** Ends all processes of a region with SIGKILL. */
  kill: (region: string) => void;
  end: () => Promise<void>;
}

export async function startPlanet(...args: string[]): Promise<Planet> {
  const { url, dir, end } = await run("planet", "--dir", ...args);
  const state = (): { admin_key: string; primary: string; regions: RegionState[] } =>
    JSON.parse(readFileSync(join(dir, "planet.json"), "utf8"));
  const region = (name: string) => state().regions.find((r) => r.name === name)!;
  const { admin_key: key, regions } = state();
  return {
    url,
    key,
    hosts: regions.flatMap((r) => r.nodes.flatMap((n) => [n.api, n.admin])).map((address) => new URL(address).host),
    api: (name) => new Api(region(name).nodes[0].api, key),
    primary: () => state().primary,
    kill: (name) => {
      const r = region(name);
      // Kill the agent first, or it would restart its database.
      for (const { pid } of [r.agent, r.postgres, ...r.nodes, ...r.redis]) {
        if (pid !== null) process.kill(pid, "SIGKILL");
      }
    },
    end,
  };
}
