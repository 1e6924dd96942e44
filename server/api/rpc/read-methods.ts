/**
 * Builds the RPC methods `TABLE.query`, `TABLE.versions` and `TABLE.indexes` for any table. They only return
 * what the caller's token may read at that moment.
 */
import type { Access } from '../../../proto/acl/access.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type {
  IndexChange,
  ReadAnswer,
  ReadOptions,
  ReadVersion,
  ReadVersions,
} from '../../../proto/rpc/rpc.ts';
import { runSliced, runStep, type Work } from '../../../proto/runtime/slices/scheduler.ts';
import { holdMs } from '../../raft/consensus/forward-to-leader.ts';
import { onLeaderLost } from '../../raft/consensus/leader-loss.ts';
import {
  changesOf,
  epochOf,
  type Read,
  type Result,
  resultOf,
  selectedRows,
  versionOf,
} from '../../state/reads/read.ts';
import type { CallDefinition, MethodRequest, StreamDefinition } from './method.ts';
import { type MethodContext, untilStopped } from './methods/context.ts';

/**
 * Maximum number of rows that a server sends along when it tells an agent that the result of a blocking query
 * has a new index. Sending the rows saves two round trips. For larger results, the agent fetches the rows
 * itself, and only if a client is waiting.
 */
const streamedRowsMax = 200;

/** Routes a read by its consistency mode. */
export function byReadMode<Params extends ReadOptions>(): Omit<CallDefinition<Params, unknown>, 'handle'> {
  return {
    access: 'filtered',
    runsOn: ({ mode, maxStaleMs }, request) => {
      // While the log is applied again, DNS would go through the past.
      if (mode !== 'stale' || request.context.isReplaying()) return 'leader';
      return maxStaleMs === null || request.consensus.raftNode.lastContactMs <= maxStaleMs ? 'any' : 'leader';
    },
    idempotency: 'read',
    readBarrier: ({ mode }) => (mode === 'consistent' ? 'consistent' : 'default'),
    // A stale read is forwarded to the leader if this server's data is too old. Forward it as a default read,
    // so that a server that has lost its leadership does not answer it.
    paramsForLeader: (params) => (params.mode === 'stale' ? { ...params, mode: 'default' } : params),
  };
}

/**
 * Drops the filter of a caller without credentials, who gets no rows anyway, because compiling it can be
 * expensive.
 */
function queryFor<Query, Rows>(read: Read<Query, Rows>, query: Query, access: Access): Query {
  return access.hasCredentials ? query : (read.withoutFilter?.(query) ?? query);
}

/** Returns a server's own variant of a read that depends on its settings. */
type ReadOf<Query, Rows> = (context: MethodContext) => Read<Query, Rows>;

export function queryMethod<Query, Rows>(
  defaultRead: Read<Query, Rows>,
  readOf: ReadOf<Query, Rows> = () => defaultRead,
): CallDefinition<ReadOptions & { query: Query; have?: ReadVersion | undefined }, ReadAnswer<Rows>> {
  return {
    ...byReadMode(),
    isCheap: ({ query }) => defaultRead.isCheap?.(query) === true,
    handle: ({ query: given, have }, request) => {
      const read = readOf(request.context);
      const query = queryFor(read, given, request.caller.access());
      const result = resultOf(read, request.consensus.fsm.state, query, request.caller.access(), have);
      return answerOf(read, query, result, request);
    },
  };
}

export function versionsMethod<Query, Rows>(
  defaultRead: Read<Query, Rows>,
  readOf: ReadOf<Query, Rows> = () => defaultRead,
): CallDefinition<ReadOptions & { queries: Query[] }, ReadVersions> {
  return {
    ...byReadMode(),
    async handle({ queries }, { consensus: { fsm, raftNode }, caller, context }) {
      const read = readOf(context);
      const access = caller.access();
      function* work(): Work<ReadVersions['versions']> {
        const versions: Array<[number, string]> = [];
        for (const query of queries) {
          const { index, rights } = versionOf(read, fsm.state, queryFor(read, query, access), access);
          versions.push([index, rights]);
          // Let other work run after each query, because finding a query's index may mean parsing its filter
          // expression.
          yield;
        }
        return versions;
      }
      return {
        versions: await runSliced(context.clock, work(), 'reads'),
        epoch: epochOf(fsm.state, read),
        knownLeader: raftNode.softState.leader !== null,
        lastContactMs: Math.round(raftNode.lastContactMs),
      };
    },
  };
}

export function indexesMethod<Query, Rows>(
  defaultRead: Read<Query, Rows>,
  readOf: ReadOf<Query, Rows> = () => defaultRead,
): StreamDefinition<{ query: Query; after: number }, IndexChange<Rows>> {
  return {
    access: 'filtered',
    runsOn: 'any',
    async *handle({ query: given, after }, request, signal) {
      const { context, caller } = request;
      if (context.isReplaying()) throw new ExpectedError('NO_LEADER');
      const read = readOf(context);
      const { indexNotifier, raftNode } = request.consensus;
      // End the stream when this server has been without a leader for a while. It receives no changes then,
      // but another server might.
      let stopListening = () => {};
      const removeReader = raftNode.addReader();
      try {
        const changes = untilStopped(context, signal, (ended) => {
          stopListening = onLeaderLost(raftNode, context.clock, holdMs, () => ended.abort());
          const query = queryFor(read, given, caller.access());
          return indexNotifier.indexes(read, query, after, ended.signal);
        });
        let last = after;
        let isResultSmall = true;
        const nextAnswer = () => {
          if (signal.aborted) return null;
          const { state } = request.consensus.fsm;
          const access = request.caller.access();
          // The caller's rights may have changed since the stream began.
          const query = queryFor(read, given, access);
          const result =
            changesOf(read, state, query, access, last) ??
            (isResultSmall ? resultOf(read, state, query, access) : null);
          return result && answerOf(read, query, result, request);
        };
        // A separate function, because a variable of the generator would retain a large result until the next
        // change.
        const nextItem = async (index: number) => {
          const answer = await runStep(context.clock, nextAnswer, 'reads');
          const isSmall = answer !== null && read.count(answer.rows) <= streamedRowsMax;
          if (answer?.changes === undefined) isResultSmall = isSmall;
          last = answer?.index ?? index;
          return isSmall ? { index: last, answer } : { index: last };
        };
        for await (const { index } of changes) {
          // Skip a change that the previous answer already included, because that answer was built after this
          // change was applied.
          if (index > last) yield nextItem(index);
        }
      } finally {
        stopListening();
        removeReader();
      }
      if (!signal.aborted) throw new ExpectedError('NO_LEADER');
    },
  };
}

/**
 * Adds the read metadata to a result and filters its rows. Call it right after producing `result`, with no
 * `await` in between, so that the event log offset in the metadata matches the rows.
 */
async function answerOf<Query, Rows>(
  read: Read<Query, Rows>,
  query: Query,
  result: Result<Rows>,
  { consensus, caller, context: { clock } }: MethodRequest,
): Promise<ReadAnswer<Rows>> {
  const { fsm, raftNode } = consensus;
  const answer = {
    offset: caller.access().hasCredentials ? fsm.state.events.last : 0,
    logId: fsm.state.events.logId,
    knownLeader: raftNode.softState.leader !== null,
    lastContactMs: Math.round(raftNode.lastContactMs),
    ...result,
  };
  if (read.isCheap?.(query)) return answer;
  const filtering = read.filterInSlices?.(caller.access(), query, answer.rows);
  if (filtering !== undefined) Object.assign(answer, await runSliced(clock, filtering, 'reads'));
  answer.rows = await runSliced(clock, selectedRows(read, query, answer.rows, clock), 'reads');
  return answer;
}
