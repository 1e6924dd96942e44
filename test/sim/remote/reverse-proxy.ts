/** A reverse proxy in front of the servers. */
import type { SimHost } from '../machine/host.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { Internet } from './internet.ts';
import { readUpgrade, respond, send } from './opening.ts';
import { SimProxy } from './proxy.ts';
import type { Owner, Socket } from './socket.ts';

export class ReverseProxy extends SimProxy {
  /** Chooses the server of a connection. The default is Caddy's: at random, without health checks. */
  choose: (addresses: readonly string[]) => string;
  /** The headers of the answer with `status`. */
  headers: Record<string, string> = {};
  readonly #servers: () => readonly string[];

  constructor(host: SimHost, internet: Internet, random: SeededRandom, servers: () => readonly string[]) {
    super(host, internet);
    this.choose = (addresses) => random.pick(addresses);
    this.#servers = servers;
  }

  protected async forward(owner: Owner, client: Socket): Promise<void> {
    try {
      const upgrade = await readUpgrade(client);
      if (this.status !== null) throw new Error('the proxy answers itself');
      const address = this.choose(this.#servers());
      const server = await this.internet.connect(owner, null, address);
      send(server, upgrade);
      this.pipe(owner, client, server, address);
    } catch {
      respond(client, this.status ?? 502, this.headers);
      client.end();
    }
  }
}
