/**
 * Keeps indexes from being used twice after the servers have lost their newest Raft entries, for example
 * because their disks were restored from a backup. See "Restored disks" in docs/internals/raft.md.
 *
 * The index that API clients see (`ModifyIndex`, `X-Consul-Index`, the fencing token of a lock) is the index
 * of the Raft entry plus `indexOffset`. Servers cannot tell a restore from a restart, so a leader raises the
 * offset whenever a server that has just restarted took part in its election. No entry of this cluster has
 * one of the skipped indexes. Whoever has seen such an index has therefore seen entries that were lost.
 */
import * as z from 'zod';
import type { Change } from '../change.ts';
import type { StateHead } from '../core-state.ts';
import { afterLostHistory } from '../offset-gaps.ts';
import type { ApplyResult } from '../outcome.ts';
import { count, defineTable } from '../table.ts';

/** The first and the last index of a range. */
type IndexRange = readonly [from: number, to: number];

export interface SkippedIndexesState {
  /** The number of all indexes that were skipped so far. */
  indexOffset: number;
  /** The newest ranges of skipped indexes, oldest first. */
  skippedIndexes: readonly IndexRange[];
  /** The offset of the last event before the indexes last jumped because of a restart. */
  restartOffset: number;
  /** Subscribers have got a gap for all lost entries before this index. 0 if there has been no such gap. */
  gapIndex: number;
  /**
   * The last offset of that gap, and when the gap was written. See
   * `server/notify/decide/lost-history.ts`.
   */
  lostHistory: { readonly offset: number; readonly clusterMs: number };
}

/** Servers send the ranges with every batch of Raft messages, so the list is short. */
const rangesMax = 8;

export const skippedIndexesTable = defineTable({
  name: 'skippedIndexes',
  empty: (): SkippedIndexesState => ({
    indexOffset: 0,
    skippedIndexes: [],
    restartOffset: 0,
    gapIndex: 0,
    lostHistory: { offset: 0, clusterMs: 0 },
  }),
  records: {
    skippedIndexes: {
      schema: z.object({
        indexOffset: count,
        skippedIndexes: z.array(z.tuple([count, count]).readonly()).readonly(),
        restartOffset: count.default(0),
        gapIndex: count,
        lostHistory: z.object({ offset: count, clusterMs: z.number() }),
      }),
      save: ({ indexOffset, skippedIndexes, restartOffset, gapIndex, lostHistory }) =>
        indexOffset === 0 && lostHistory.offset === 0
          ? []
          : [{ indexOffset, skippedIndexes, restartOffset, gapIndex, lostHistory }],
      load: (state, row) => void Object.assign(state, row),
    },
  },
  restore: null,
  commands: {
    'indexes.skip': { schema: z.object({}), apply: applyIndexesSkip },
  },
});

/** Returns the index of the last applied entry as API clients see it. */
export function clientIndex({ index, indexOffset }: Readonly<StateHead & SkippedIndexesState>): number {
  return index + indexOffset;
}

/** Whether `index` is in one of the ranges. */
export function isSkippedIndex(ranges: readonly IndexRange[], index: number): boolean {
  return ranges.some(([from, to]) => from <= index && index <= to);
}

/**
 * Continues the event offsets and the indexes after `to`, because lost entries may have used the numbers up
 * to there. Subscribers get a gap with `reason`. Call this before the command changes a row or emits an
 * event.
 */
export function skipLostHistory(change: Change<SkippedIndexesState>, to: number, reason: string): void {
  change.skip(to, reason);
  skipIndexes(change, to);
  change.state.gapIndex = change.index;
  change.state.lostHistory = { offset: change.state.events.last, clusterMs: change.state.clusterMs };
  // A blocking query may wait with the index of a lost entry.
  change.catalog.indexes.changeAll(change.index);
}

function applyIndexesSkip(change: Change<SkippedIndexesState>, _body: object): ApplyResult {
  skipIndexes(change, afterLostHistory(change.index, change.wallMs));
  change.state.restartOffset = change.state.events.last;
  return {};
}

/** Gives this command the index after `to`, unless its index is already higher. */
function skipIndexes(change: Change<SkippedIndexesState>, to: number): void {
  const { state, index } = change;
  if (to < index) return;
  state.skippedIndexes = [...state.skippedIndexes, [index, to] as const].slice(-rangesMax);
  state.indexOffset += to + 1 - index;
  change.index = to + 1;
}
