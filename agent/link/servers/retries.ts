/** What the link to the servers does with a call that has no connection, or has lost it. */

import { ExpectedError } from '../../../proto/errors.ts';
import { afterWait } from '../../../proto/rpc/delivery-times.ts';
import type { CallMethod, ParamsOf, RpcCalls, RpcMethod } from '../../../proto/rpc/rpc.ts';

/**
 * Creates the NO_SERVERS error. Its message begins with Consul's wording, which API clients recognise.
 * `reason` may be ''.
 */
export function noServersError(reason: string): ExpectedError {
  return new ExpectedError('NO_SERVERS', ['No known Consul servers', reason].filter(Boolean).join(': '));
}

/**
 * Whether a request is a reason to connect without a delay. Every agent opens `fleet.indexes` again as soon as
 * its connection has closed, so that stream must wait, or else all agents of a server would connect at once.
 */
export function needsConnection(method: RpcMethod): boolean {
  return method !== 'fleet.indexes';
}

/**
 * Returns the parameters of a call that is sent `waitedMs` after it was made. The leader refuses a batch of
 * changes whose times are old, and the agent would need two more round trips to correct that.
 */
export function paramsAfter<M extends CallMethod>(
  method: M,
  params: RpcCalls[M]['params'],
  waitedMs: number,
): RpcCalls[M]['params'] {
  if (method !== 'journal.deliver') return params;
  return afterWait(params as ParamsOf<'journal.deliver'>, Math.round(waitedMs)) as typeof params;
}

/**
 * Calls, often large ones, that the agent repeats until they succeed. A server answers every call, so on a
 * connection that works, a late answer means a slow link or a busy server. A repetition would make both worse.
 * So these calls wait until their connection ends, and their timeout only guards against a bug.
 */
export const transfers: { readonly methods: readonly CallMethod[]; readonly timeoutMs: number } = {
  methods: ['journal.deliver', 'journal.digest', 'journal.compare', 'fleet.work'],
  timeoutMs: 15 * 60_000,
};

/** Whether a call without a response may be sent to another server without taking effect twice. */
export function isRepeatable<M extends CallMethod>(method: M, params: RpcCalls[M]['params']): boolean {
  if (method === 'catalog.write')
    return (params as RpcCalls['catalog.write']['params']).idempotencyKey !== null;
  return [
    'agent.output',
    'agent.values',
    'catalog.listed',
    'catalog.query',
    'catalog.versions',
    'kv.query',
    'kv.read',
    'kv.versions',
    'session.destroy',
    'session.query',
    'session.renew',
    'session.versions',
    'status',
    'status.full',
    'leader.time',
    'journal.deliver',
    'liveness.confirmLeave',
    'liveness.observe',
    'liveness.reportGaps',
    'journal.digest',
    'journal.compare',
    'snapshot.restore',
    'snapshot.upload',
  ].includes(method);
}
