/**
 * Runs every RPC method in the same order: validate, authorize, forward to the leader, wait for the read
 * barrier, handle.
 */

import * as z from 'zod';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { inputLimits } from '../../../proto/rpc/input-limits.ts';
import type { CallMethod, RpcHandlers, RpcMethod, RpcPeer, StreamMethod } from '../../../proto/rpc/rpc.ts';
import { startRead } from '../../../proto/runtime/slices/scheduler.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';
import { denied } from '../acl/denied.ts';
import { type Caller, callerOf, knownAccess } from './caller.ts';
import { type Method, MethodRequest, type PerRequest } from './method.ts';
import { type MethodContext, untilStopped } from './methods/context.ts';
import { methods } from './methods/index.ts';
import { answerValidPing } from './methods/remote.ts';
import { requireRemoteAccess } from './remote-access.ts';
import { requestLimit } from './request-limit.ts';

type Named<Kind = Method['kind']> = Extract<Method, { kind: Kind }> & { readonly name: string };

/**
 * How long a follower waits until a token that the leader already knows has been replicated to it, and how
 * often it checks for the token.
 */
const replicationMsMax = 2_000;
const replicationPollMs = 20;

export function makeHandlers(context: MethodContext): RpcHandlers {
  const runners = { calls: runCall, messages: runMessage, streams: runStream };
  const handlers: Record<Method['kind'], Record<string, unknown>> = { calls: {}, messages: {}, streams: {} };
  for (const [name, method] of Object.entries(methods)) {
    const named = { ...method, name } as never;
    handlers[method.kind][name] = (raw: unknown, peer: RpcPeer, signal: AbortSignal) =>
      runners[method.kind](context, named, raw, peer, signal);
  }
  return {
    ...(handlers as RpcHandlers),
    limitOf: (name, peer) => limitOf(context, name, peer),
    answerAtOnce: (name, params, peer) =>
      name === 'remote.ping' ? answerValidPing(context, params, peer) : undefined,
  };
}

function limitOf(context: MethodContext, name: string, peer: RpcPeer) {
  if (!Object.hasOwn(methods, name)) return inputLimits.small;
  const method = methods[name as RpcMethod];
  const caller = knownCaller(context, method, peer);
  if (caller !== null) return requestLimit(method, caller);
  return waitForToken(context, method, peer).then((found) => requestLimit(method, found));
}

async function runCall(
  context: MethodContext,
  method: Named<'calls'>,
  raw: unknown,
  peer: RpcPeer,
): Promise<unknown> {
  const { clock } = context;
  const receivedMs = clock.nowMs() - (peer.waitedMs ?? 0);
  const params = validate(method, raw);
  const caller = knownCaller(context, method, peer) ?? (await waitForToken(context, method, peer));
  const request = authorizedRequest(context, method, params, caller);
  const parsed = method.parse?.(params);
  // Reads that list data for API clients can be expensive, so they are queued and share limited time slices
  // of the event loop. Calls that agents and servers need to report a failure never wait in that queue.
  const isList = method.access === 'filtered' && method.idempotency === 'read' && !method.isCheap?.(params);
  const relay = isList && !peer.inProcess;
  const handle = (given: unknown) => {
    request.authorize();
    return isList
      ? startRead(clock, () => method.handle(parsed ?? given, request))
      : method.handle(parsed ?? given, request);
  };
  if (evaluate(method.runsOn, params, request) === 'any') return handle(params);
  const paramsNow = () => method.paramsForLeader?.(params, Math.round(clock.nowMs() - receivedMs)) ?? params;
  const run = () =>
    context.leader.run({
      wasForwarded: caller.kind === 'server',
      idempotency: evaluate(method.idempotency, params, request),
      local: ({ raftNode }) =>
        method.readBarrier
          ? raftNode
              .readBarrier(evaluate(method.readBarrier, params, request))
              .then(() => handle(paramsNow()))
          : Promise.resolve(handle(paramsNow())),
      remote: (leader, timeoutMs) =>
        context.rpc(leader).call(method.name as CallMethod, paramsNow() as never, {
          timeoutMs,
          relay,
          ...caller.credentials,
          ...(relay && peer.hostKey !== undefined && { relayHost: peer.hostKey }),
        }),
    });
  return await (method.admit?.(params, request, run) ?? run());
}

function runMessage(context: MethodContext, method: Named<'messages'>, raw: unknown, peer: RpcPeer): void {
  try {
    const params = validate(method, raw);
    const request = authorizedRequest(context, method, params, callerOf(context, peer));
    method.handle(params, request);
  } catch (error) {
    // Ignore expected errors, because a message has no response that could report them.
    if (!isExpected(error)) throw error;
  }
}

async function* runStream(
  context: MethodContext,
  method: Named<'streams'>,
  raw: unknown,
  peer: RpcPeer,
  signal: AbortSignal,
): AsyncGenerator<unknown, void, undefined> {
  const params = validate(method, raw);
  const caller = knownCaller(context, method, peer) ?? (await waitForToken(context, method, peer));
  const request = authorizedRequest(context, method, params, caller);
  for await (const item of await openStream(method, params, request, signal)) {
    // Check the permission again for each item, because the token may have been deleted or changed since the
    // stream began.
    if (caller.credentials.token !== undefined) authorize(method, params, request);
    yield item;
  }
}

/**
 * Opens a stream on this server, or forwards it to the leader. Unlike a call, a stream does not wait for a
 * leader to be elected. It is forwarded at most once.
 */
async function openStream(
  method: Named<'streams'>,
  params: unknown,
  request: MethodRequest,
  signal: AbortSignal,
): Promise<AsyncIterable<unknown>> {
  if (evaluate(method.runsOn, params, request) === 'any') return method.handle(params, request, signal);
  const { context, caller } = request;
  const { raftNode } = request.consensus;
  if (raftNode.isLeader) {
    if (method.readBarrier) await raftNode.readBarrier(evaluate(method.readBarrier, params, request));
    return method.handle(params, request, signal);
  }
  const { leader } = raftNode.softState;
  if (leader === null || caller.kind === 'server') throw new ExpectedError('NO_LEADER');
  return untilStopped(context, signal, (ended) => {
    const options = { signal: ended.signal, ...caller.credentials };
    return context.rpc(leader).stream(method.name as StreamMethod, params as never, options);
  });
}

/**
 * The compiled schemas of parameters, by method name. Each is compiled on first use, because most methods are
 * rarely called.
 */
const compiled = new Map<string, z.ZodType>();

/**
 * Validates a method's parameters and returns them without unknown keys. Throws BAD_REQUEST with the first
 * few errors in one line.
 */
function validate({ name, params }: Named, value: unknown): unknown {
  const schema = compiled.getOrInsertComputed(name, () => z.compile(params));
  const parsed = parseUntrusted(schema, value, { abortEarly: true });
  if (parsed.success) return parsed.data;
  const errors = parsed.error.issues
    .slice(0, 5)
    .map(({ path, message }) => `${path.join('.') || 'request'}: ${message}`);
  throw new ExpectedError('BAD_REQUEST', errors.join('; ').slice(0, 1_000));
}

function authorizedRequest(
  context: MethodContext,
  method: Named,
  params: unknown,
  caller: Caller,
): MethodRequest {
  const request = new MethodRequest(context, caller, (own) => authorize(method, params, own));
  request.authorize();
  return request;
}

/** Enforces the method's access rule. Throws PERMISSION_DENIED or TOKEN_UNKNOWN. */
function authorize({ name, access: rule }: Named, params: unknown, request: MethodRequest): void {
  const { caller } = request;
  requireRemoteAccess(name, params, request);
  if (rule === 'anyone') return;
  if (rule === 'servers') {
    const isServer = caller.kind === 'server' || caller.kind === 'local';
    if (isServer && caller.credentials.token === undefined) return;
    throw denied(`only servers may call ${name}`);
  }
  const access = caller.access();
  if (typeof rule === 'function') rule(params, request);
  else if (rule !== 'filtered') access.require(rule);
}

/**
 * Identifies the caller. Returns null if the method needs the caller's token and this server does not know
 * that token.
 */
function knownCaller(context: MethodContext, { access }: Method, peer: RpcPeer): Caller | null {
  const caller = callerOf(context, peer);
  return access === 'anyone' || access === 'servers' || knownAccess(caller) !== null ? caller : null;
}

/**
 * Waits until a token that this server does not know has been replicated to it, because the token may be new
 * or this server may lag. Rejects with TOKEN_UNKNOWN only if the leader does not know the token either.
 */
async function waitForToken(context: MethodContext, method: Method, peer: RpcPeer): Promise<Caller> {
  const resolve = { ...methods['acl.resolve'], name: 'acl.resolve' } as Named<'calls'>;
  await runCall(context, resolve, { secret: peer.token ?? '' }, peer);
  for (let waitedMs = 0; waitedMs < replicationMsMax; waitedMs += replicationPollMs) {
    const caller = knownCaller(context, method, peer);
    if (caller !== null) return caller;
    await sleep(context.clock, replicationPollMs, context.stopping);
  }
  throw new ExpectedError('NO_LEADER', 'this server is too far behind the leader to know the token');
}

function evaluate<Value extends string>(
  value: PerRequest<unknown, Value>,
  params: unknown,
  request: MethodRequest,
): Value {
  return typeof value === 'function' ? value(params, request) : value;
}
