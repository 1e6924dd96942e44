import type { Rpc } from '../../../proto/rpc/rpc.ts';

/**
 * Wraps `rpc` so that all calls and streams carry this token, by which the servers authorize and filter them.
 * '' is the anonymous token, and undefined is the agent's own token.
 */
export function withToken(rpc: Rpc, token: string | undefined): Rpc {
  if (token === undefined) return rpc;
  return {
    call: (method, params, options) => rpc.call(method, params, { ...options, token }),
    stream: (method, params, options) => rpc.stream(method, params, { ...options, token }),
    send: (method, params) => rpc.send(method, params),
  };
}
