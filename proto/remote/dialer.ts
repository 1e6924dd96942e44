/** Connects to the remote port of a server. This module loads `ws`, so import it only when it is needed. */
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
  dial(url: string, credentials: Credentials & { readonly ca: string }, signal?: AbortSignal): Promise<ByteStream> {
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

  async #open(text: string, subprotocol: string, credentials: Credentials, signal?: AbortSignal): Promise<ByteStream> {
    const route = { url: new URL(text), proxy: this.#proxy };
    const attempt = new Attempt(text, route, this.#names);
    const attempts = [attempt];
    const giveUp = () => {
      for (const each of attempts) each.cancel();
    };
    const timers = [setTimeout(giveUp, timeoutMs)];
    signal?.addEventListener('abort', giveUp);
    if (signal?.aborted) giveUp();
    let stream: ByteStream | undefined;
    try {
      const byName = attempt.run(subprotocol, credentials);
      if (route.proxy === null) return (stream = await byName);
      // A proxy resolves the name itself, and Squid remembers a failed lookup or an old address for a minute.
      const { host } = endpointOf(route.url);
      const addresses = this.#names.resolve(host).catch(() => []);
      const byAddress = async () => {
        await new Promise<void>((resolve, reject) => {
          timers.push(setTimeout(() => attempt.step === 'proxy' && resolve(), proxyPatienceMs));
          byName.catch((error) => (attempt.hasProxyFailed ? resolve() : reject(error)));
        });
        const address = (await Promise.race([addresses, attempt.cancelled]))[0]?.address;
        if (address === undefined || address === host || stream !== undefined) return byName;
        attempts.push(new Attempt(text, route, this.#names, address));
        return attempts[1]!.run(subprotocol, credentials);
      };
      stream = await Promise.any([byName, byAddress()]).catch(() => byName);
      void addresses.then((found) => found.length > 0 && this.#names.keep(host, found));
      return stream;
    } finally {
      signal?.removeEventListener('abort', giveUp);
      for (const timer of timers) clearTimeout(timer);
      for (const each of attempts) if (stream === undefined || each.stream !== stream) each.cancel();
    }
  }
}
