/** `TABLE.query` and `TABLE.indexes` for any table. Both return only what the token of the call may read at that moment. */
import { ExpectedError } from '../../proto/errors.ts';
import type { IndexChange, ReadAnswer, ReadOptions } from '../../proto/rpc.ts';
import { runSliced } from '../../proto/slices/scheduler.ts';
import { holdMs } from '../consensus/forward-to-leader.ts';
import { onLeaderLost } from '../consensus/leader-loss.ts';
import { type Read, resultOf, selectedRows } from '../reads/read.ts';
import type { CallDefinition, MethodRequest, StreamDefinition } from './method.ts';
import { untilStopped } from './methods/context.ts';

/** Results up to this size are sent with their index, which saves two round trips. Agents fetch larger ones only if a client waits. */
const streamedRowsMax = 200;

export function queryMethod<Query, Rows>(
  read: Read<Query, Rows>,
): CallDefinition<ReadOptions & { query: Query }, ReadAnswer<Rows>> {
  return {
    access: 'filtered',
    runsOn: ({ mode, maxStaleMs }, request) => {
      if (mode !== 'stale') return 'leader';
      return maxStaleMs === null || request.consensus.raftNode.lastContactMs <= maxStaleMs ? 'any' : 'leader';
    },
    idempotency: 'read',
    readBarrier: ({ mode }) => (mode === 'consistent' ? 'consistent' : 'default'),
    // A stale read that was too old here must not be answered by a server that has lost its leadership.
    paramsForLeader: (params) => (params.mode === 'stale' ? { ...params, mode: 'default' } : params),
    handle: ({ query }, request) => answerOf(read, query, request),
  };
}

export function indexesMethod<Query, Rows>(
  read: Read<Query, Rows>,
): StreamDefinition<{ query: Query; after: number }, IndexChange<Rows>> {
  return {
    access: 'filtered',
    runsOn: 'any',
    async *handle({ query, after }, request, signal) {
      const { context } = request;
      const { indexNotifier, raftNode } = request.consensus;
      // A server without a leader gets no changes, but another server may.
      let stopWatching = () => {};
      try {
        const changes = untilStopped(context, signal, (ended) => {
          stopWatching = onLeaderLost(raftNode, context.clock, holdMs, () => ended.abort());
          return indexNotifier.indexes(read, query, after, ended.signal);
        });
        let isSmall = true;
        for await (const change of changes) {
          const answer: ReadAnswer<Rows> | null = isSmall ? await answerOf(read, query, request) : null;
          isSmall = answer !== null && read.count(answer.rows) <= streamedRowsMax;
          yield answer !== null && isSmall ? { index: answer.index, answer } : change;
        }
      } finally {
        stopWatching();
      }
      if (!signal.aborted) throw new ExpectedError('NO_LEADER');
    },
  };
}

async function answerOf<Query, Rows>(
  read: Read<Query, Rows>,
  query: Query,
  { consensus, caller, context: { clock } }: MethodRequest,
): Promise<ReadAnswer<Rows>> {
  const { fsm, raftNode } = consensus;
  const answer = {
    offset: fsm.state.events.last,
    logId: fsm.state.events.logId,
    knownLeader: raftNode.softState.leader !== null,
    lastContactMs: Math.round(raftNode.lastContactMs),
    ...resultOf(read, fsm.state, query, caller.access()),
  };
  answer.rows = await runSliced(clock, selectedRows(read, query, answer.rows, clock));
  return answer;
}
