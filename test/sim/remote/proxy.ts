/**
 * What the simulated proxies share. Like the real ones, they keep the connection to a server open after the
 * client has died.
 */
import type { Timer } from '../../../proto/runtime/host.ts';
import type { SimHost } from '../machine/host.ts';
import type { Internet } from './internet.ts';
import type { Owner, Socket } from './socket.ts';

export abstract class SimProxy {
  /** Pause it to make the proxy hang, and kill it or cut its power to make the proxy fail. */
  readonly host: SimHost;
  /** New connections are cut after this time. */
  ageMsMax: number | null = null;
  /** New connections are cut after this time without data in either direction. */
  idleMsMax: number | null = null;
  /** If set, the proxy answers each request with this HTTP status itself. */
  status: number | null = null;
  /** The number of connections that the proxy has cut because of their age or of idleness. */
  cuts = 0;
  /** Called when the proxy delivers old data of an agent, after its connection was closed or the proxy has hung. */
  onLateDelivery = () => {};
  protected readonly internet: Internet;
  /** The address of the server, by the function that cuts the connection. */
  readonly #open = new Map<() => void, string>();

  constructor(host: SimHost, internet: Internet) {
    this.host = host;
    this.internet = internet;
  }

  /** The address of the server of each open connection. */
  get connections(): string[] {
    return [...this.#open.values()];
  }

  /** Whether the proxy runs and forwards new connections. */
  get works(): boolean {
    return this.host.running && this.status === null;
  }

  start(): void {
    const owner = { host: this.host, process: this.host.boot() };
    this.#open.clear();
    this.internet.listen(owner, (client) => void this.forward(owner, client));
  }

  /** Closes all connections at once, as Caddy does. */
  reload(): void {
    for (const cut of this.#open.keys()) cut();
  }

  /** Reads the request of a client, and answers it or calls `pipe`. Never rejects. */
  protected abstract forward(owner: Owner, client: Socket): Promise<void>;

  protected pipe({ process }: Owner, client: Socket, server: Socket, address: string): void {
    const { ageMsMax, idleMsMax } = this;
    const cut = () => {
      this.#open.delete(cut);
      client.end();
      server.end();
    };
    const cutAfter = (ms: number | null): Timer | null =>
      ms === null
        ? null
        : process.after(ms, () => {
            if (this.#open.has(cut)) this.cuts += 1;
            cut();
          });
    this.#open.set(cut, address);
    cutAfter(ageMsMax);
    let idle = cutAfter(idleMsMax);
    const copy = (from: Socket, to: Socket) =>
      from.receive({
        onData(chunk) {
          idle?.cancel();
          idle = cutAfter(idleMsMax);
          to.write(chunk);
        },
        onDrain() {},
        onClose: cut,
      });
    copy(client, server);
    copy(server, client);
  }
}
