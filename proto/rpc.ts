/**
 * RPC on port 8300. One connection carries calls (one response), messages (no response) and streams (many items) in both
 * directions. `proto/schema/rpc/` has the methods, `proto/rpc/` the frames and the handshake. Values are encoded with `proto/codec.ts`.
 * This file has only types, so that agents do not load the schemas.
 */
import type { z } from 'zod';
import type * as subjects from './schema/rpc/index.ts';
import type { WireMethod } from './schema/rpc/wire.ts';

export type * from './schema/rpc/index.ts';

type Subject = (typeof subjects)[keyof typeof subjects & `${string}Rpc`];
type KeysOf<Union> = Union extends unknown ? keyof Union : never;

export type RpcMethod = KeysOf<Subject>;
type Wire = { [M in RpcMethod]: Extract<Subject, Record<M, WireMethod>>[M] };
type MethodOf<Kind> = { [M in RpcMethod]: Wire[M]['kind'] extends Kind ? M : never }[RpcMethod];

export type CallMethod = MethodOf<'calls'>;
export type MessageMethod = MethodOf<'messages'>;
export type StreamMethod = MethodOf<'streams'>;

/** Parameters after validation. */
export type ParamsOf<M extends RpcMethod> = z.output<Wire[M]['params']>;
/** The answer of a call, or an item of a stream. */
export type ResultOf<M extends RpcMethod> = NonNullable<Wire[M]['result']>;

/** Callers may pass read-only lists. */
type Sent<Params> = {
  [Key in keyof Params]: Params[Key] extends unknown[] ? Readonly<Params[Key]> : Params[Key];
};

export type RpcCalls = { [M in CallMethod]: { params: Sent<ParamsOf<M>>; answer: ResultOf<M> } };
export type RpcMessages = { [M in MessageMethod]: Sent<ParamsOf<M>> };
export type RpcStreams = { [M in StreamMethod]: { params: Sent<ParamsOf<M>>; item: ResultOf<M> } };

export interface CallOptions {
  /** Only for a handler that returns the answer to another connection unread: a large one stays encoded (`LargeAnswer`). Default: false. */
  readonly relay?: boolean;
  /** Until the answer begins. Default 10,000. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Secret of the token with whose rights a server runs the call. Default: that of the agent. */
  readonly token?: string;
}

/** The client side of a connection, of the server pool, or of this process. */
export interface Rpc {
  /** Rejects with an `ExpectedError`; TIMEOUT after `timeoutMs` (default 10,000). */
  call<M extends CallMethod>(
    method: M,
    params: RpcCalls[M]['params'],
    options?: CallOptions,
  ): Promise<RpcCalls[M]['answer']>;
  /** Ends when the server ends the stream; throws an `ExpectedError` if the connection is lost. */
  stream<M extends StreamMethod>(
    method: M,
    params: RpcStreams[M]['params'],
    options?: Pick<CallOptions, 'signal' | 'token'>,
  ): AsyncIterable<RpcStreams[M]['item']>;
  /** Best effort: dropped if there is no connection. */
  send<M extends MessageMethod>(method: M, params: RpcMessages[M]): void;
}

/** What the other side of a connection says about itself. `server/rpc/caller.ts` decides how much of it counts. */
export interface RpcPeer {
  readonly nodeId: string;
  readonly node: string;
  readonly kind: 'agent' | 'server';
  /** '' if it has no cluster yet. */
  readonly clusterId: string;
  /** See `ClusterIdentity`; only servers send it. */
  readonly formerly?: readonly string[];
  /** The agent in the process of the server. */
  readonly inProcess?: boolean;
  /** Of one call; see `CallOptions`. */
  readonly token?: string;
}

/** The server side: one function per method. Streams stop when `signal` aborts. */
export type RpcHandlers = {
  calls: {
    [M in CallMethod]: (params: RpcCalls[M]['params'], peer: RpcPeer) => Promise<RpcCalls[M]['answer']>;
  };
  messages: { [M in MessageMethod]: (params: RpcMessages[M], peer: RpcPeer) => void };
  streams: {
    [M in StreamMethod]: (
      params: RpcStreams[M]['params'],
      peer: RpcPeer,
      signal: AbortSignal,
    ) => AsyncIterable<RpcStreams[M]['item']>;
  };
};
