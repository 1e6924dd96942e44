/** Opens one RPC connection of a remote agent. */
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { RemoteNetwork } from '../../../proto/remote/network.ts';
import { RpcConnection, type RpcHost } from '../../../proto/rpc/client.ts';
import { handshake } from '../../../proto/rpc/handshake/handshake.ts';

/** Rejects with a `RemoteDialError`, or with an error of the handshake that names the URL. */
export async function connectRemote(
  network: Pick<RemoteNetwork, 'dial'>,
  url: string,
  host: RpcHost,
  signal?: AbortSignal,
): Promise<RpcConnection> {
  const stream = await network.dial(url, signal);
  const cancel = () => stream.destroy();
  signal?.addEventListener('abort', cancel, { once: true });
  try {
    return new RpcConnection(stream, 'caller', await handshake(stream, 'caller', host), host);
  } catch (error) {
    if (!isExpected(error)) throw error;
    throw new ExpectedError(
      error.code,
      `cannot connect to ${url}: the RPC handshake failed: ${error.message}`,
    );
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
}

/** Whether an error of `connectRemote` means that a server has answered, and does not accept this host. */
export function isRefusal({ code }: ExpectedError): boolean {
  return !['CONNECTION_LOST', 'TIMEOUT', 'BUSY', 'STOPPING'].includes(code);
}
