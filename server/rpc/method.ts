/** The definition of an RPC method on a server. `dispatch.ts` runs it. */
import type { Permission } from '../../proto/acl/permission.ts';
import type { CallMethod, ParamsOf, ResultOf, RpcMethod, StreamMethod } from '../../proto/rpc.ts';
import type { WireMethod } from '../../proto/schema/rpc/wire.ts';
import type { Consensus } from '../consensus/consensus.ts';
import type { Idempotency } from '../consensus/forward-to-leader.ts';
import type { Caller } from './caller.ts';
import { consensusOf, type MethodContext } from './methods/context.ts';

export class MethodRequest {
  readonly context: MethodContext;
  readonly caller: Caller;

  constructor(context: MethodContext, caller: Caller) {
    this.context = context;
    this.caller = caller;
  }

  /** Throws NO_LEADER while this server is in no cluster. */
  get consensus(): Consensus {
    return consensusOf(this.context);
  }
}

/** A value, or a function that computes it for each request. */
export type PerRequest<Params, Value> = Value | ((params: Params, request: MethodRequest) => Value);

/**
 *     anyone       needs no token; say why next to it
 *     filtered     any valid token; the handler returns only what `caller.access()` allows
 *     servers      only servers and their own agents, and not for a client
 *     a function   throws PERMISSION_DENIED; it also runs without access control, with all rights
 */
export type AccessRule<Params> =
  | 'anyone'
  | 'filtered'
  | 'servers'
  | Permission
  | ((params: Params, request: MethodRequest) => void);

export interface MessageDefinition<Params> {
  readonly access: AccessRule<Params>;
  handle(params: Params, request: MethodRequest): void;
}

interface Routed<Params> {
  readonly access: AccessRule<Params>;
  /** `any`: the server that received the request. */
  readonly runsOn: PerRequest<Params, 'any' | 'leader'>;
  /** How a request that runs on the leader first makes sure that it sees all earlier writes. Default: it does not. */
  readonly readBarrier?: PerRequest<Params, 'default' | 'consistent'>;
}

export interface StreamDefinition<Params, Item> extends Routed<Params> {
  handle(params: Params, request: MethodRequest, signal: AbortSignal): AsyncIterable<Item>;
}

export interface CallDefinition<Params, Answer> extends Routed<Params> {
  readonly idempotency: PerRequest<Params, Idempotency>;
  /** A `filtered` read waits for a slice and can fail with TOO_MANY_READS, unless this returns true. */
  isCheap?(params: Params): boolean;
  /** Delays a request before it is forwarded to the leader or runs there. Default: it does not wait. */
  admit?(params: Params, request: MethodRequest, run: () => Promise<unknown>): Promise<unknown>;
  /** Changes the parameters for each attempt on the leader, such as relative times after a wait. Default: unchanged. */
  paramsForLeader?(params: Params, waitedMs: number): Params;
  handle(params: Params, request: MethodRequest): Answer | Promise<Answer>;
}

type Definitions = {
  readonly [M in RpcMethod]: M extends CallMethod
    ? CallDefinition<ParamsOf<M>, ResultOf<M>>
    : M extends StreamMethod
      ? StreamDefinition<ParamsOf<M>, ResultOf<M>>
      : MessageDefinition<ParamsOf<M>>;
};

export type Method =
  | (WireMethod<'calls'> & CallDefinition<unknown, unknown>)
  | (WireMethod<'messages'> & MessageDefinition<unknown>)
  | (WireMethod<'streams'> & StreamDefinition<unknown, unknown>);

/** A read of the leader's state that sees all earlier writes. */
export const leaderRead = { runsOn: 'leader', idempotency: 'read', readBarrier: 'default' } as const;

/** Joins the methods of a subject in `proto/schema/rpc/` with their definitions. Each must have one. */
export function defineMethods<M extends RpcMethod>(
  wire: Record<M, WireMethod>,
  definitions: NoInfer<Pick<Definitions, M>>,
): Record<M, Method> {
  const names = Object.keys(wire) as M[];
  const methods = names.map((name) => [name, { ...wire[name], ...definitions[name] }]);
  return Object.fromEntries(methods);
}
