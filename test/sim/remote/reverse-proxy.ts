/** A reverse proxy in front of the servers. Like the real ones, it keeps the connection to a server open after the client has died. */
import type { Timer } from '../../../proto/host.ts';
import type { SimHost } from '../machine/host.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { Internet } from './internet.ts';
import { readUpgrade, send } from './opening.ts';
import type { Owner, Socket } from './socket.ts';

export class ReverseProxy {
  /** Pause it to make the proxy hang, and kill it or cut its power to make the proxy fail. */
  readonly host: SimHost;
  /** New connections are cut after this time. */
  ageMsMax: number | null = null;
  /** New connections are cut after this time without data in either direction. */
  idleMsMax: number | null = null;
  /** If set, the proxy answers each upgrade with this HTTP status itself. */
  status: number | null = null;
  /** Chooses the server of a connection. The default is Caddy's: at random, without health checks. */
  choose: (addresses: readonly string[]) => string;
  /** The number of connections that the proxy has cut because of their age or of idleness. */
  cuts = 0;
  readonly #internet: Internet;
  readonly #servers: () => readonly string[];
  /** The address of the server, by the function that cuts the connection. */
  readonly #open = new Map<() => void, string>();

  constructor(host: SimHost, internet: Internet, random: SeededRandom, servers: () => readonly string[]) {
    this.host = host;
    this.choose = (addresses) => random.pick(addresses);
    this.#internet = internet;
    this.#servers = servers;
  }

  /** The address of the server of each open connection. */
  get connections(): string[] {
    return [...this.#open.values()];
  }

  start(): void {
    const owner = { host: this.host, process: this.host.boot() };
    this.#open.clear();
    this.#internet.listen(owner, (client) => void this.#forward(owner, client));
  }

  /** Closes all connections at once, as Caddy does. */
  reload(): void {
    for (const cut of this.#open.keys()) cut();
  }

  async #forward(owner: Owner, client: Socket): Promise<void> {
    try {
      await readUpgrade(client);
      if (this.status !== null) throw new Error('the proxy answers itself');
      const address = this.choose(this.#servers());
      const server = await this.#internet.connect(owner, null, address);
      send(server, { step: 'upgrade' });
      this.#pipe(owner, client, server, address);
    } catch {
      send(client, { step: 'response', status: this.status ?? 502 });
      client.end();
    }
  }

  #pipe({ process }: Owner, client: Socket, server: Socket, address: string): void {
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
