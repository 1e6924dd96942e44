/** RPC to the server in the same process, without a network. */

import { PendingCalls } from '../../../proto/rpc/pending-calls.ts';
import type { Rpc, RpcHandlers, RpcPeer } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';

/**
 * Returns an `Rpc` that calls the server's handlers directly. `peer` describes this node. Values are not
 * copied, so neither side may modify them.
 */
export function localRpc(handlers: RpcHandlers, peer: RpcPeer, clock: Clock): Rpc {
  const calls = new PendingCalls(clock);
  let lastId = 0;
  const peerWith = (token: string | undefined) => (token === undefined ? peer : { ...peer, token });
  return {
    call(method, params, options) {
      lastId += 1;
      const id = lastId;
      const answer = calls.wait(id, method, options, () => {});
      handlers.calls[method](params, peerWith(options?.token)).then(
        (value) => calls.settle(id)?.resolve(value),
        (error: unknown) => calls.settle(id)?.reject(error),
      );
      return answer as ReturnType<Rpc['call']> as never;
    },

    async *stream(method, params, options) {
      const abort = new AbortController();
      const stop = () => abort.abort();
      if (options?.signal?.aborted) return;
      options?.signal?.addEventListener('abort', stop, { once: true });
      try {
        for await (const item of handlers.streams[method](params, peerWith(options?.token), abort.signal)) {
          if (abort.signal.aborted) return;
          yield item;
        }
      } finally {
        options?.signal?.removeEventListener('abort', stop);
        stop();
      }
    },

    send(method, params) {
      handlers.messages[method](params, peer);
    },
  };
}
