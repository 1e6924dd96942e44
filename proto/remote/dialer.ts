/** Connects to the remote port of a server. This module loads `ws`, so import it only when it is needed. */

import { fingerprintOf } from '../enrollment/join-token.ts';
import type { ByteStream } from '../rpc/byte-stream.ts';
import { hostClock } from '../runtime/host-clock.ts';
import { Attempt } from './attempt.ts';
import { dial } from './dial.ts';
import type { Credentials } from './inner-tls.ts';
import { Names } from './names.ts';
import { subprotocolOf } from './upgrade.ts';
import { parseProxy } from './url.ts';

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
   * Opens a connection for the exchange of `proto/enrollment/exchange.ts`, and rejects like `dial`. Without
   * `ca` the server is not verified, so send it no secret. `signal` has no effect on the open stream.
   */
  dialEnrollment(
    url: string,
    credentials: Credentials & { readonly caFingerprint: string },
    signal?: AbortSignal,
  ): Promise<ByteStream> {
    return this.#open(url, subprotocolOf('enroll', credentials.caFingerprint), credentials, signal);
  }

  #open(
    url: string,
    subprotocol: string,
    credentials: Credentials,
    signal?: AbortSignal,
  ): Promise<ByteStream> {
    const [proxy, names] = [this.#proxy, this.#names];
    const start = (address?: string) => new Attempt({ url, proxy, address, subprotocol, credentials, names });
    return dial(
      { clock: hostClock({ keepAlive: true }), names, hasProxy: proxy !== null, start },
      url,
      signal,
    );
  }
}
