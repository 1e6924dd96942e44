/**
 * RPC client: connects to an address and performs the handshake. `RpcHost` contains everything that it needs from outside
 * (network, clock, randomness).
 */
import { ExpectedError } from '../errors.ts';
import type { Endpoint } from '../host.ts';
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
  /** Another server reports that a different process uses the id of this one. */
  onIdInUse?(): void;
}

/** By default there are no gossip keys, so no proof is required, and no handlers. */
export type RpcHostOptions = Omit<RpcHost, 'keys' | 'handlers' | 'defer' | 'instance' | 'seenNonces'> &
  Partial<Pick<RpcHost, 'keys' | 'handlers' | 'defer'>>;

/** Creates the host of a process. Its random instance id distinguishes this process from the one before a restart. */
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

/** Rejects with CONNECTION_LOST, or with the reason why one side rejected the other (FOREIGN_CLUSTER, PROTOCOL …). */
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
