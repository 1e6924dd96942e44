/**
 * An HTTP proxy inside a site, through which its hosts connect with CONNECT. It uses the link and the DNS of
 * the site.
 */
import type { SimHost } from '../machine/host.ts';
import type { Internet } from './internet.ts';
import { read, respond } from './opening.ts';
import { SimProxy } from './proxy.ts';
import type { Owner, Socket } from './socket.ts';
import type { Uplink } from './uplink.ts';

/**
 * The password that all hosts have. No log may contain it, whether as written here, in a URL or in a header.
 */
export const proxyPassword = 'pass/w0rd';
const credentialsOf = (password: string) => btoa(`till:${password}`);
export const proxySecrets = [proxyPassword, encodeURIComponent(proxyPassword), credentialsOf(proxyPassword)];

export class HttpProxy extends SimProxy {
  /** The password that the proxy demands. */
  password = proxyPassword;
  readonly #uplink: Uplink;

  constructor(host: SimHost, internet: Internet, uplink: Uplink) {
    super(host, internet);
    this.#uplink = uplink;
  }

  /** The value of `remote.proxy`. */
  get url(): string {
    return `http://till:${encodeURIComponent(proxyPassword)}@${this.host.site}:3128`;
  }

  protected async forward(owner: Owner, client: Socket): Promise<void> {
    let status: number | null = null;
    try {
      const { target, authorization } = await read<'connect'>(client);
      status = authorization === `Basic ${credentialsOf(this.password)}` ? this.status : 407;
      if (status !== null) throw new Error('the proxy answers itself');
      const address = await this.internet.lookUp(target, this.#uplink);
      const server = await this.internet.connect(owner, this.#uplink, address);
      // A request that has waited for the link must not get through a proxy that refuses all requests by now.
      if (this.status !== null) server.destroy();
      server.onLateDelivery = () => this.onLateDelivery();
      respond(client, 200);
      this.pipe(owner, client, server, address);
    } catch {
      respond(client, status ?? 503);
      client.end();
    }
  }
}
