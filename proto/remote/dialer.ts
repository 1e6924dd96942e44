/** Connects to the remote port of a server. This module loads `ws`, so import it only when it is needed. */
import { setTimeout as pause } from 'node:timers/promises';
import { fingerprintOf } from '../enrollment/join-token.ts';
import type { ByteStream } from '../rpc/byte-stream.ts';
import { Attempt } from './attempt.ts';
import type { Credentials } from './inner-tls.ts';
import { Names } from './names.ts';
import { subprotocolOf } from './upgrade.ts';
import { endpointOf, parseProxy } from './url.ts';

/** When an attempt ends if its caller has not cancelled it. */
const timeoutMs = 30_000;
/** How long a proxy may take to reach a name, before it is also asked for the address of that name. */
const proxyPatienceMs = 3_000;

/** Keep one dialer for all connections, because it remembers the addresses that worked. */
export class RemoteDialer {
  readonly #proxy: URL | null;
  readonly #names: Names;

  /** `proxy` is null for direct connections. Otherwise `proxyProblem` must accept it. */
  constructor(proxy: string | null, names = new Names()) {
    this.#proxy = proxy === null ? null : parseProxy(proxy);
    this.#names = names;
  }

  /** Opens a connection for RPC, see `RemoteNetwork.dial`. */
  dial(
    url: string,
    credentials: Credentials & { readonly ca: string },
    signal?: AbortSignal,
  ): Promise<ByteStream> {
    return this.#open(url, subprotocolOf('rpc', fingerprintOf(credentials.ca)), credentials, signal);
  }

  /**
   * Opens a connection for the exchange of `proto/enrollment/exchange.ts`, and rejects like `dial`. Without `ca` the
   * server is not verified, so send it no secret. `signal` has no effect on the open stream.
   */
  dialEnrollment(
    url: string,
    credentials: Credentials & { readonly caFingerprint: string },
    signal?: AbortSignal,
  ): Promise<ByteStream> {
    return this.#open(url, subprotocolOf('enroll', credentials.caFingerprint), credentials, signal);
  }

  async #open(
    url: string,
    subprotocol: string,
    credentials: Credentials,
    signal?: AbortSignal,
  ): Promise<ByteStream> {
    const attempts: Attempt[] = [];
    const start = (address?: string) => {
      const attempt = new Attempt({
        url,
        proxy: this.#proxy,
        address,
        subprotocol,
        credentials,
        names: this.#names,
      });
      attempts.push(attempt);
      return attempt;
    };
    const giveUp = () => {
      for (const attempt of attempts) attempt.cancel();
    };
    const timer = setTimeout(giveUp, timeoutMs);
    signal?.addEventListener('abort', giveUp);
    const first = start();
    if (signal?.aborted) giveUp();
    let winner: Attempt | undefined;
    try {
      winner = await (this.#proxy === null ? first.connected : this.#throughProxy(url, first, start));
      return winner.stream!;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', giveUp);
      for (const attempt of attempts) if (attempt !== winner) attempt.cancel();
    }
  }

  /**
   * A proxy resolves the name itself, and Squid remembers a failed lookup or an old address for a minute. So if the proxy
   * fails or is slow, this also asks it for the address that this host finds. Rejects with the error for the name.
   */
  async #throughProxy(url: string, byName: Attempt, start: (address: string) => Attempt): Promise<Attempt> {
    const { host } = endpointOf(new URL(url));
    const addresses = this.#names.resolve(host).catch(() => []);
    const byAddress = async () => {
      await Promise.race([byName.connected, pause(proxyPatienceMs, null, { ref: false })]).catch(() => {});
      if (!byName.isHeldByProxy) return byName.connected;
      const address = (await Promise.race([addresses, byName.cancelled]))[0]?.address ?? host;
      return byName.isHeldByProxy && address !== host ? start(address).connected : byName.connected;
    };
    const winner = await Promise.any([byName.connected, byAddress()]).catch(() => byName.connected);
    void addresses.then((found) => found.length > 0 && this.#names.keep(host, found));
    return winner;
  }
}
