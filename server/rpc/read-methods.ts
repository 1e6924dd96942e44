/** `TABLE.query`, `TABLE.versions` and `TABLE.indexes` for any table. They return only what the token of the call may read at that moment. */
import { ExpectedError } from '../../proto/errors.ts';
import type { IndexChange, ReadAnswer, ReadOptions, ReadVersion, ReadVersions } from '../../proto/rpc.ts';
import { runSliced, runStep, type Work } from '../../proto/slices/scheduler.ts';
import { holdMs } from '../consensus/forward-to-leader.ts';
import { onLeaderLost } from '../consensus/leader-loss.ts';
import {
  changesOf,
  epochOf,
  type Read,
  type Result,
  resultOf,
  selectedRows,
  versionOf,
} from '../reads/read.ts';
import type { CallDefinition, MethodRequest, StreamDefinition } from './method.ts';
import { untilStopped } from './methods/context.ts';

/** Changes and results up to this size are sent with their index, which saves two round trips. Agents fetch larger ones only if a client waits. */
const streamedRowsMax = 200;

/** Routes a read by its consistency mode. */
export function byReadMode<Params extends ReadOptions>(): Omit<CallDefinition<Params, unknown>, 'handle'> {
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
  };
}

export function queryMethod<Query, Rows>(
  read: Read<Query, Rows>,
): CallDefinition<ReadOptions & { query: Query; have?: ReadVersion | undefined }, ReadAnswer<Rows>> {
  return {
    ...byReadMode(),
    isCheap: ({ query }) => read.isCheap?.(query) === true,
    handle: ({ query, have }, request) => {
      const result = resultOf(read, request.consensus.fsm.state, query, request.caller.access(), have);
      return answerOf(read, query, result, request);
    },
  };
}

export function versionsMethod<Query, Rows>(
  read: Read<Query, Rows>,
): CallDefinition<ReadOptions & { queries: Query[] }, ReadVersions> {
  return {
    ...byReadMode(),
    async handle({ queries }, { consensus: { fsm, raftNode }, caller, context }) {
      const access = caller.access();
      function* work(): Work<ReadVersions['versions']> {
        const versions: Array<[number, string]> = [];
        for (const query of queries) {
          const { index, rights } = versionOf(read, fsm.state, query, access);
          versions.push([index, rights]);
          // The topics can depend on a filter, which must be parsed.
          yield;
        }
        return versions;
      }
      return {
        versions: await runSliced(context.clock, work()),
        epoch: epochOf(fsm.state),
        knownLeader: raftNode.softState.leader !== null,
        lastContactMs: Math.round(raftNode.lastContactMs),
      };
    },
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
        let last = after;
        let isResultSmall = true;
        const nextAnswer = () => {
          const { state } = request.consensus.fsm;
          const access = request.caller.access();
          const result =
            changesOf(read, state, query, access, last) ??
            (isResultSmall ? resultOf(read, state, query, access) : null);
          return result && answerOf(read, query, result, request);
        };
        for await (const { index } of changes) {
          // The previous answer was made later than its change, and included this one.
          if (index <= last) continue;
          const answer = await runStep(context.clock, nextAnswer);
          const isSmall = answer !== null && read.count(answer.rows) <= streamedRowsMax;
          if (answer?.changes === undefined) isResultSmall = isSmall;
          last = answer?.index ?? index;
          yield isSmall ? { index: last, answer } : { index: last };
        }
      } finally {
        stopWatching();
      }
      if (!signal.aborted) throw new ExpectedError('NO_LEADER');
    },
  };
}

/** Call this in the step that has made `result`, so that the offset belongs to its rows. */
async function answerOf<Query, Rows>(
  read: Read<Query, Rows>,
  query: Query,
  result: Result<Rows>,
  { consensus, context: { clock } }: MethodRequest,
): Promise<ReadAnswer<Rows>> {
  const { fsm, raftNode } = consensus;
  const answer = {
    offset: fsm.state.events.last,
    logId: fsm.state.events.logId,
    knownLeader: raftNode.softState.leader !== null,
    lastContactMs: Math.round(raftNode.lastContactMs),
    ...result,
  };
  if (read.isCheap?.(query)) return answer;
  answer.rows = await runSliced(clock, selectedRows(read, query, answer.rows, clock));
  return answer;
}
