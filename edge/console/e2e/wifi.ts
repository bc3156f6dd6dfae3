// A shop's network between a browser and a node, which a test can break. Playwright's offline mode would not do:
// it ends with the browser, and it cannot lose an answer. The node appears under a path, as behind a proxy.
import { once } from "node:events";
import { createServer, request, type IncomingMessage, type ServerResponse } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { pipeline, type Duplex } from "node:stream";
import { setTimeout } from "node:timers/promises";

const prefix = "/queues";

export class Wifi {
  url = "";
  /** Writes reach the node, and their answers are lost. */
  losesAnswers = false;
  /** A mutant: the node cannot tell a retry from a new request. */
  dropsIdempotencyKeys = false;
  /** Changes the pages and the till's service worker, to play another release. */
  edit?: (text: string) => string;
  /** What an access log would keep: the URL and the referrer of each request. */
  readonly log: string[] = [];
  /** All answers share 400 kbit/s, and each comes 150 ms late. Unlike Chromium's throttle, this slows workers too. */
  slow = false;
  /** Holds some answers back. Playwright's routes would turn the browser's cache off. */
  holds?: { urls: RegExp; until: Promise<void> };

  private freeAt = 0;
  private up = true;
  private readonly sockets = new Set<Duplex>();
  private readonly server = createServer((req, res) => this.pass(req, res));

  constructor(private readonly node: URL) {
    this.server.on("upgrade", (req, socket) => this.tunnel(req, socket));
    this.server.on("connection", (socket) => (this.up ? this.sockets.add(socket) : socket.destroy()));
  }

  async listen(): Promise<void> {
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    this.url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}${prefix}`;
  }

  cut(): void {
    this.up = false;
    for (const socket of this.sockets) socket.destroy();
  }

  mend(): void {
    this.up = true;
    this.losesAnswers = false;
  }

  end(): void {
    this.cut();
    this.server.close();
  }

  private pass(req: IncomingMessage, res: ServerResponse): void {
    const { url = "", method, headers } = req;
    this.log.push(`${url} ${headers.referer ?? ""}`);
    if (!url.startsWith(prefix)) return void res.writeHead(404).end();
    if (this.dropsIdempotencyKeys) delete headers["idempotency-key"];
    // Otherwise the node advertises its own address, and pages bypass this network.
    headers["x-forwarded-for"] = "192.0.2.1";
    const path = url.slice(prefix.length);
    const edit = (path === "/" || path.startsWith("/till")) && this.edit;
    if (edit) for (const name of ["accept-encoding", "if-none-match"]) delete headers[name];
    const lost = this.losesAnswers && method === "POST";
    const onward = request(this.node, { path, method, headers, agent: false }, async (answer) => {
      if (lost) return void answer.resume().on("end", () => res.destroy());
      if (this.holds?.urls.test(url)) await this.holds.until;
      if (edit) delete answer.headers["content-length"];
      res.writeHead(answer.statusCode!, answer.headers);
      if (edit) res.end(edit(Buffer.concat(await answer.toArray()).toString()));
      else if (this.slow) pipeline(this.trickle(answer), res, () => {});
      else pipeline(answer, res, () => {});
    });
    pipeline(req, onward.on("error", () => res.destroy()), () => {});
  }

  private async *trickle(answer: IncomingMessage): AsyncGenerator<Buffer> {
    const [packet, bytesPerMs] = [1_400, 50];
    const send = (bytes: number) => {
      this.freeAt = Math.max(this.freeAt, performance.now()) + bytes / bytesPerMs;
      return setTimeout(this.freeAt - performance.now());
    };
    await setTimeout(150);
    await send(answer.rawHeaders.join(": ").length);
    for await (const chunk of answer as AsyncIterable<Buffer>) {
      for (let at = 0; at < chunk.length; at += packet) {
        await send(Math.min(packet, chunk.length - at));
        yield chunk.subarray(at, at + packet);
      }
    }
  }

  private tunnel(req: IncomingMessage, socket: Duplex): void {
    this.log.push(req.url!);
    const onward = connect(Number(this.node.port), this.node.hostname);
    const headers = Object.entries(req.headers).map(([name, value]) => `${name}: ${value}\r\n`);
    onward.write(`GET ${req.url!.slice(prefix.length)} HTTP/1.1\r\n${headers.join("")}\r\n`);
    pipeline(socket, onward, socket, () => {});
  }
}
