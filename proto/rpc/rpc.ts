/**
 * RPC on port 8300. One connection carries calls (one response), messages (no response) and streams (many
 * items) in both directions. `proto/schema/rpc/` has the methods, `proto/rpc/` the frames and the handshake.
 * Values are encoded with `proto/encoding/codec.ts`. This file has only types, so that agents do not load the
 * schemas.
 */

import type { z } from 'zod';
import type { InputLimit } from '../encoding/codec.ts';
import type * as subjects from '../schema/rpc/index.ts';
import type { WireMethod } from '../schema/rpc/wire.ts';

export type * from '../schema/rpc/index.ts';

type Subject = (typeof subjects)[keyof typeof subjects & `${string}Rpc`];
type KeysOf<Union> = Union extends unknown ? keyof Union : never;

export type RpcMethod = KeysOf<Subject>;
type Wire = { [M in RpcMethod]: Extract<Subject, Record<M, WireMethod>>[M] };
type MethodOf<Kind> = { [M in RpcMethod]: Wire[M]['kind'] extends Kind ? M : never }[RpcMethod];

export type CallMethod = MethodOf<'calls'>;
export type MessageMethod = MethodOf<'messages'>;
export type StreamMethod = MethodOf<'streams'>;

/** The parameters of a method, after validation. */
export type ParamsOf<M extends RpcMethod> = z.output<Wire[M]['params']>;
/** The answer of a call, or an item of a stream. */
export type ResultOf<M extends RpcMethod> = NonNullable<Wire[M]['result']>;

/** The parameters as a caller passes them, where arrays may be read-only. */
type Sent<Params> = {
  [Key in keyof Params]: Params[Key] extends unknown[] ? Readonly<Params[Key]> : Params[Key];
};

export type RpcCalls = { [M in CallMethod]: { params: Sent<ParamsOf<M>>; answer: ResultOf<M> } };
export type RpcMessages = { [M in MessageMethod]: Sent<ParamsOf<M>> };
export type RpcStreams = { [M in StreamMethod]: { params: Sent<ParamsOf<M>>; item: ResultOf<M> } };

export interface CallOptions {
  /**
   * Returns a large answer still encoded, as a `LargeAnswer`. Set this only in a handler that forwards the
   * answer to another connection without reading it. Default: false.
   */
  readonly relay?: boolean;
  /**
   * With `relay`: the `hostKey` of the host that reads the answer, for `rpc/answer-limits.ts`. Ignored unless
   * a server sends it.
   */
  readonly relayHost?: string;
  /** How long to wait for the answer to begin, in milliseconds. Default: 10,000. */
  readonly timeoutMs?: number;
  /**
   * For a call to a peer that is not trusted: a larger answer is rejected with TOO_LARGE, and the whole
   * answer must arrive within `timeoutMs`. By default, only the limits of the connection apply.
   */
  readonly answerBytesMax?: number;
  readonly signal?: AbortSignal;
  /** Secret of the ACL token with which the server authorizes the call. Default: the agent's own token. */
  readonly token?: string;
}

/**
 * Interface for making RPC calls. It is implemented for a single connection, for the link to the servers, and for
 * the server in this process.
 */
export interface Rpc {
  /**
   * Calls a method and returns its answer. Rejects with an `ExpectedError`, for example TIMEOUT after
   * `timeoutMs` (default 10,000).
   */
  call<M extends CallMethod>(
    method: M,
    params: RpcCalls[M]['params'],
    options?: CallOptions,
  ): Promise<RpcCalls[M]['answer']>;
  /**
   * Opens a stream and yields its items until the server ends it. Throws an `ExpectedError` if the connection
   * is lost.
   */
  stream<M extends StreamMethod>(
    method: M,
    params: RpcStreams[M]['params'],
    options?: Pick<CallOptions, 'signal' | 'token'>,
  ): AsyncIterable<RpcStreams[M]['item']>;
  /** Sends a message that gets no response. The message is dropped if there is no connection. */
  send<M extends MessageMethod>(method: M, params: RpcMessages[M]): void;
}

/**
 * The identity that the other side of a connection claims. `server/api/rpc/caller.ts` decides how far to
 * trust it.
 */
export interface RpcPeer {
  readonly nodeId: string;
  readonly node: string;
  readonly kind: 'agent' | 'server';
  /** The cluster ID of the other side, or '' if it does not know its cluster yet. */
  readonly clusterId: string;
  /**
   * Earlier IDs of the cluster, which gets a new ID when it is recovered (see `ClusterIdentity`). Only
   * servers send them.
   */
  readonly formerly?: readonly string[];
  /** True if the caller is the server's own agent, in the same process. */
  readonly inProcess?: boolean;
  /**
   * True if the caller has connected to the remote port. Its certificate then proves `node`. The other side
   * cannot set this.
   */
  readonly isRemote?: boolean;
  /**
   * The number that the listener has given to the connection of a client host. The other side cannot set it.
   */
  readonly connectionId?: number;
  /**
   * For how many milliseconds the current call has waited in this process before it was decoded. The other
   * side cannot set it.
   */
  readonly waitedMs?: number;
  /** The key under which the listener counts the limits of a client host. The other side cannot set it. */
  readonly hostKey?: string;
  /** Secret of the ACL token that came with the current call; see `CallOptions`. */
  readonly token?: string;
}

/** The server side: one function per method. Streams stop when `signal` aborts. */
export type RpcHandlers = {
  /**
   * Returns the limit for a request that is beyond `inputLimits.small`, before its parameters are decoded.
   * May throw or reject to refuse the request. Default: `inputLimits.usual`.
   */
  limitOf?(method: string, peer: RpcPeer): InputLimit | Promise<InputLimit>;
  /**
   * Returns the small answer to a frequent call that needs no token and no waiting, or undefined to leave the
   * call to `calls`.
   */
  answerAtOnce?(method: string, params: unknown, peer: RpcPeer): object | undefined;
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
