/**
 * RPC client: connects to an address and performs the handshake. `RpcHost` contains everything that it needs
 * from outside (network, clock, randomness).
 */
import { ExpectedError } from '../errors.ts';
import type { Endpoint } from '../runtime/host.ts';
import type { StreamNetwork } from './byte-stream.ts';
import { type ConnectionHost, RpcConnection } from './connection.ts';
import { type HandshakeHost, handshake } from './handshake/handshake.ts';

export type { StreamNetwork } from './byte-stream.ts';
export { RpcConnection } from './connection.ts';
export type { Handlers } from './dispatcher.ts';
export type { RpcIdentity } from './handshake/handshake.ts';

/** Timeout for opening the connection. */
export const dialTimeoutMs = 5_000;

export interface RpcHost extends HandshakeHost, ConnectionHost {
  readonly network: StreamNetwork;
  /** Called when another server reports that a different process is using this server's ID. */
  onIdInUse?(): void;
}

/**
 * The options of `makeRpcHost`. By default there are no handlers and no gossip keys. Without gossip keys, the
 * handshake does not require the other side to prove that it knows one.
 */
export type RpcHostOptions = Omit<RpcHost, 'keys' | 'handlers' | 'defer' | 'instance' | 'seenNonces'> &
  Partial<Pick<RpcHost, 'keys' | 'handlers' | 'defer'>>;

/**
 * Creates the `RpcHost` for this process. Its random instance ID lets peers tell this process from the one
 * before a restart.
 */
export function makeRpcHost(options: RpcHostOptions): RpcHost {
  return {
    keys: () => [],
    handlers: {},
    defer: queueMicrotask,
    ...options,
    instance: options.random.bytes(8),
    seenNonces: new Set(),
  };
}

/**
 * Rejects with CONNECTION_LOST, or with the reason why one side rejected the other (FOREIGN_CLUSTER, PROTOCOL
 * …).
 */
export async function connectRpc(
  to: Endpoint,
  host: RpcHost,
  options?: { signal?: AbortSignal },
): Promise<RpcConnection> {
  const abort = new AbortController();
  const giveUp = () => abort.abort();
  const timer = host.clock.after(dialTimeoutMs, giveUp);
  options?.signal?.addEventListener('abort', giveUp, { once: true });
  try {
    if (options?.signal?.aborted) throw new ExpectedError('STOPPING', 'the connection attempt was cancelled');
    const stream = await host.network.dial(to, abort.signal);
    timer.cancel();
    return new RpcConnection(stream, 'caller', await handshake(stream, 'caller', host), host);
  } finally {
    timer.cancel();
    options?.signal?.removeEventListener('abort', giveUp);
  }
}
