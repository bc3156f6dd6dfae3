// A TCP link to a node, which a test can cut and then lead to another node.
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

/** closed: connections end and new ones fail. silent: nothing arrives any more, and nobody is told. */
export type Cut = "closed" | "silent";

export class Link {
  private broken?: Cut;
  private readonly sockets = new Set<Socket>();
  private readonly server = createServer((socket) => this.accept(socket));
  /** Connections that came during a cut. */
  failed = 0;

  constructor(private node: string) {}

  /** Returns the URL of the near end. */
  async listen(): Promise<string> {
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  cut(how: Cut): void {
    this.broken = how;
    for (const socket of this.sockets) {
      if (how === "closed") socket.destroy();
      else socket.unpipe().pause();
    }
  }

  /** New connections reach this node. Those that were cut stay dead. */
  mend(node: string): void {
    [this.node, this.broken] = [node, undefined];
  }

  end(): void {
    this.cut("closed");
    this.server.close();
  }

  private keep(socket: Socket): Socket {
    this.sockets.add(socket);
    return socket.on("error", () => {});
  }

  private accept(near: Socket): void {
    this.keep(near);
    if (this.broken) {
      this.failed++;
      return this.cut(this.broken);
    }
    near.pipe(this.keep(connect(Number(new URL(this.node).port), "127.0.0.1"))).pipe(near);
  }
}
