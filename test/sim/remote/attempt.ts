/**
 * The steps of `proto/remote/attempt.ts` with the messages of `opening.ts`. The names and the texts of the
 * failures are the real ones.
 */

import type { DialAttempt } from '../../../proto/remote/dial.ts';
import { failureOfConnect, failureOfError, failureOfUpgrade } from '../../../proto/remote/failures.ts';
import type { Names } from '../../../proto/remote/names.ts';
import { type DialStep, RemoteDialError } from '../../../proto/remote/network.ts';
import type { Purpose } from '../../../proto/remote/upgrade.ts';
import type { PeerCertificate } from '../../../proto/rpc/byte-stream.ts';
import { basicAuthorization } from '../../../proto/runtime/network/http-tunnel.ts';
import { type Internet, systemError } from './internet.ts';
import { type Opening, read, send } from './opening.ts';
import type { Owner, Socket } from './socket.ts';
import type { Uplink } from './uplink.ts';

export interface Caller {
  readonly internet: Internet;
  readonly owner: Owner;
  /** Null in the data center. */
  readonly uplink: Uplink | null;
  /** The HTTP proxy in the network of the host, or null. */
  readonly proxy: URL | null;
  /** What the other end learns about this host from the inner TLS handshake. */
  certificate(): PeerCertificate | null;
}

interface Request {
  readonly url: string;
  readonly purpose: Purpose;
  /** What the proxy is asked for. Default: the host of the URL. */
  readonly address: string | undefined;
  readonly names: Names;
}

export class SimAttempt implements DialAttempt {
  readonly connected: Promise<SimAttempt>;
  readonly cancelled: Promise<never>;
  stream: Socket | undefined;
  isHeldByProxy = false;
  readonly #cancel = new AbortController();
  #step: DialStep = 'dns';

  constructor(caller: Caller, request: Request) {
    this.cancelled = new Promise((_, reject) => {
      this.#cancel.signal.addEventListener('abort', () => reject(systemError('ABORT_ERR')));
    });
    const route = { url: new URL(request.url), proxy: caller.proxy };
    this.connected = Promise.race([this.cancelled, this.#run(caller, request)]).catch((error) => {
      if (error instanceof RemoteDialError) throw error;
      throw new RemoteDialError(request.url, failureOfError(this.#step, error, route));
    });
  }

  cancel(): void {
    this.isHeldByProxy = false;
    this.#cancel.abort();
    this.stream?.destroy();
  }

  async #run(caller: Caller, { url: text, purpose, address, names }: Request): Promise<SimAttempt> {
    const { internet, owner, uplink, proxy } = caller;
    const { signal } = this.#cancel;
    const url = new URL(text);
    const { hostname } = proxy ?? url;
    const addresses = await names.resolve(hostname);
    this.#step = 'tcp';
    const socket = await internet.connect(
      owner,
      proxy === null ? uplink : null,
      addresses[0]!.address,
      signal,
    );
    this.stream = socket;
    if (signal.aborted) socket.destroy();
    const ask = <Step extends Opening['step']>(step: DialStep, message: Opening) => {
      this.#step = step;
      send(socket, message);
      return read<Step>(socket);
    };
    if (proxy !== null) {
      this.isHeldByProxy = !signal.aborted;
      const target = address ?? url.hostname;
      const authorization = basicAuthorization(proxy);
      const answer = await ask<'response'>('proxy', { step: 'connect', target, authorization });
      this.isHeldByProxy = answer.statusCode! >= 500;
      if (answer.statusCode !== 200) throw new RemoteDialError(text, failureOfConnect(answer, url, proxy));
    }
    await ask('https', { step: 'hello' });
    const answer = await ask<'response'>('websocket', { step: 'upgrade', purpose });
    if (answer.statusCode !== 101) throw new RemoteDialError(text, failureOfUpgrade(answer, { url, proxy }));
    socket.peerCertificate = (await ask<'certificate'>('tls', { step: 'hello' })).certificate;
    send(socket, { step: 'certificate', certificate: caller.certificate() });
    names.keep(hostname, addresses);
    return this;
  }
}
