/** The definition of an RPC method on a server. `dispatch.ts` runs it. */
import type { Permission } from '../../../proto/acl/permission.ts';
import { type ForwardedRoute, forwardedRoutes } from '../../../proto/rpc/forwarded-routes.ts';
import type { CallMethod, ParamsOf, ResultOf, RpcMethod, StreamMethod } from '../../../proto/rpc/rpc.ts';
import type { ParsedRequest } from '../../../proto/schema/rpc/forwarded.ts';
import type { WireMethod } from '../../../proto/schema/rpc/wire.ts';
import type { Consensus } from '../../raft/consensus/consensus.ts';
import type { Idempotency } from '../../raft/consensus/forward-to-leader.ts';
import type { Caller } from './caller.ts';
import { consensusOf, type MethodContext } from './methods/context.ts';

export class MethodRequest {
  readonly context: MethodContext;
  readonly caller: Caller;
  readonly #requireAccess: (request: MethodRequest) => void;
  /** The index of the ACL table when the request was last authorized. */
  #aclIndex: number | undefined;

  constructor(context: MethodContext, caller: Caller, requireAccess: (request: MethodRequest) => void) {
    this.context = context;
    this.caller = caller;
    this.#requireAccess = requireAccess;
  }

  /**
   * Enforces the method's access rule. Call it again after a wait and before a write, because the token may
   * have been revoked meanwhile. The rule runs again only if the ACL table has changed. Throws
   * PERMISSION_DENIED or TOKEN_UNKNOWN.
   */
  authorize(): void {
    const index =
      this.caller.credentials.token === undefined ? 0 : this.context.consensus()?.fsm.state.acl.index;
    if (index === undefined || index !== this.#aclIndex) this.#requireAccess(this);
    this.#aclIndex = index;
  }

  /** This server's Raft node and state machine. Throws NO_LEADER while the server is in no cluster. */
  get consensus(): Consensus {
    return consensusOf(this.context);
  }
}

/** A value, or a function that computes it for each request. */
export type PerRequest<Params, Value> = Value | ((params: Params, request: MethodRequest) => Value);

/**
 * Who may call a method. Besides a permission that the caller's token must have, the rule can be:
 *
 *     anyone       needs no token; say why next to it
 *     filtered     any valid token; the handler returns only what `caller.access()` allows
 *     servers      only servers and their own agents, and not for a client
 *     a function   throws PERMISSION_DENIED; it also runs without access control, with all rights
 */
export type AccessRule<Params> =
  'anyone' | 'filtered' | 'servers' | Permission | ((params: Params, request: MethodRequest) => void);

export interface MessageDefinition<Params> {
  readonly access: AccessRule<Params>;
  handle(params: Params, request: MethodRequest): void;
}

interface Routed<Params> {
  readonly access: AccessRule<Params>;
  /** Where the method runs: on the leader, or with `any` on the server that received the request. */
  readonly runsOn: PerRequest<Params, 'any' | 'leader'>;
  /**
   * The read barrier that the leader passes before it handles the request, so that it sees all earlier
   * writes. Default: none.
   */
  readonly readBarrier?: PerRequest<Params, 'default' | 'consistent'>;
}

export interface StreamDefinition<Params, Item> extends Routed<Params> {
  handle(params: Params, request: MethodRequest, signal: AbortSignal): AsyncIterable<Item>;
}

export interface CallDefinition<Params, Answer> extends Routed<Params> {
  readonly idempotency: PerRequest<Params, Idempotency>;
  /**
   * Whether a read with the access rule `filtered` is cheap enough to run at once. Other such reads are
   * queued to share limited time slices of the event loop, and can fail with TOO_MANY_READS.
   */
  isCheap?(params: Params): boolean;
  /**
   * Admission control: can delay a request before `run` handles it or forwards it to the leader. By default,
   * requests do not wait.
   */
  admit?(params: Params, request: MethodRequest, run: () => Promise<unknown>): Promise<unknown>;
  /**
   * Adjusts the parameters before each attempt on the leader, for example to add `waitedMs` to relative
   * times. By default, they stay unchanged.
   */
  paramsForLeader?(params: Params, waitedMs: number): Params;
  handle(params: Params, request: MethodRequest): Answer | Promise<Answer>;
}

/**
 * The definition of a forwarded HTTP route. Only `handle` receives the parsed query, and `forwardedRoutes`
 * has the access rule.
 */
type RouteDefinition<Route extends ForwardedRoute> = Omit<
  CallDefinition<unknown, never>,
  'access' | 'handle'
> &
  Pick<CallDefinition<ParsedRequest<(typeof forwardedRoutes)[Route]>, ResultOf<Route>>, 'handle'>;

type Definitions = {
  readonly [M in RpcMethod]: M extends ForwardedRoute
    ? RouteDefinition<M>
    : M extends CallMethod
      ? CallDefinition<ParamsOf<M>, ResultOf<M>>
      : M extends StreamMethod
        ? StreamDefinition<ParamsOf<M>, ResultOf<M>>
        : MessageDefinition<ParamsOf<M>>;
};

export type Method =
  | (WireMethod<'calls'> & CallDefinition<unknown, unknown>)
  | (WireMethod<'messages'> & MessageDefinition<unknown>)
  | (WireMethod<'streams'> & StreamDefinition<unknown, unknown>);

/**
 * Settings for a method that reads on the leader after a read barrier, so that it sees all earlier writes.
 */
export const leaderRead = { runsOn: 'leader', idempotency: 'read', readBarrier: 'default' } as const;
/** Settings for a read that the called server answers itself, whether or not it is the leader. */
export const localRead = { runsOn: 'any', idempotency: 'read' } as const;
/** Settings for a write on the leader that may be sent again when its outcome is unknown. */
export const idempotentWrite = { runsOn: 'leader', idempotency: 'idempotent' } as const;

/**
 * Combines a group of method schemas from `proto/schema/rpc/` with their server-side definitions. Every
 * method must have a definition.
 */
export function defineMethods<M extends RpcMethod>(
  wire: Record<M, WireMethod>,
  definitions: NoInfer<Pick<Definitions, M>>,
): Record<M, Method> {
  const names = Object.keys(wire) as M[];
  const methods = names.map((name) => {
    const rule = forwardedRoutes[name as ForwardedRoute]?.access;
    const access = typeof rule === 'object' ? 'filtered' : rule;
    return [name, Object.assign({ access }, wire[name], definitions[name])];
  });
  return Object.fromEntries(methods);
}
