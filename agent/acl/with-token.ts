import type { Rpc } from '../../proto/rpc.ts';

/** Calls and streams that the servers authorize and filter by this secret. '' is the anonymous token, undefined that of the agent. */
export function withToken(rpc: Rpc, token: string | undefined): Rpc {
  if (token === undefined) return rpc;
  return {
    call: (method, params, options) => rpc.call(method, params, { ...options, token }),
    stream: (method, params, options) => rpc.stream(method, params, { ...options, token }),
    send: (method, params) => rpc.send(method, params),
  };
}
