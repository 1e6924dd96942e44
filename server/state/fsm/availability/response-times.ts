/**
 * The table of the response times of targets, by the hour and by the day. Like its uptime record, the times of
 * a target outlast its removal, and continue if a target with the same name and check id is added.
 */
import * as z from 'zod';
import { someBytes } from '../../../../proto/schema/command.ts';
import { appliedDefinitionsMax } from '../../../../proto/schema/rpc/applied.ts';
import { recentAgentsMax, type TimesBatch, timesBatch } from '../../../../proto/schema/rpc/response-times.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { ownBytes } from '../plain-data.ts';
import { defineTable } from '../table.ts';
import {
  bucketBytes,
  byDay,
  byHour,
  type Resolution,
  withBucket,
  withEarlierBuckets,
} from './time-buckets.ts';

/** A server sends one batch at a time, so a repeated batch is among the newest. */
const batchIdsMax = 16;

const buckets = ({ steps }: Resolution) =>
  someBytes.refine(({ length }) => length > 0 && length <= steps * bucketBytes && length % bucketBytes === 0);

/** The times of one check. With all buckets, a row has 12.4 KB. */
const timesRow = z
  .object({
    hours: buckets(byHour),
    days: buckets(byDay),
    lastMs: z.number(),
    /** The agents that have run the check, the most recent first. They keep its finer values. */
    agents: z.array(z.string()).max(recentAgentsMax).readonly(),
    writtenClusterMs: z.number(),
  })
  .readonly();

export interface ResponseTimesState {
  /** By `targetCheckId`, in the order of their last change. */
  readonly responseTimes: Map<string, z.infer<typeof timesRow>>;
  /** The ids of the newest batches. */
  timesBatchIds: readonly string[];
}

export const responseTimesTable = defineTable({
  name: 'responseTimes',
  empty: (): ResponseTimesState => ({ responseTimes: new Map(), timesBatchIds: [] }),
  records: {
    responseTimes: {
      schema: z.tuple([z.string(), timesRow]),
      save: ({ responseTimes }) => responseTimes,
      load: ({ responseTimes }, [id, row]) =>
        responseTimes.set(id, { ...row, hours: ownBytes(row.hours), days: ownBytes(row.days) }),
    },
    timesBatchId: {
      schema: z.string(),
      save: ({ timesBatchIds }) => timesBatchIds,
      load(state, id) {
        state.timesBatchIds = [...state.timesBatchIds, id];
      },
      isRestored: false,
    },
  },
  // As with the uptime record, this cluster keeps what it has recorded, and the snapshot adds what is older.
  *restore({ state }, saved, { shiftMs }) {
    const own = new Map(state.responseTimes);
    state.responseTimes.clear();
    for (const [id, row] of saved.responseTimes) {
      if (!own.has(id))
        state.responseTimes.set(id, { ...row, writtenClusterMs: row.writtenClusterMs + shiftMs });
    }
    for (const [id, row] of own) {
      yield;
      const earlier = saved.responseTimes.get(id) ?? row;
      const hours = withEarlierBuckets(row.hours, earlier.hours, byHour);
      state.responseTimes.set(id, { ...row, hours, days: withEarlierBuckets(row.days, earlier.days, byDay) });
    }
    forgetOldest(state);
  },
  commands: {
    'responseTimes.add': { schema: timesBatch, apply: applyBatch },
  },
});

function applyBatch({ state }: Change<ResponseTimesState>, { batchId, entries }: TimesBatch): ApplyResult {
  if (state.timesBatchIds.includes(batchId)) return unchanged;
  state.timesBatchIds = [...state.timesBatchIds, batchId].slice(-batchIdsMax);
  const empty = { hours: new Uint8Array(), days: new Uint8Array(), agents: [] };
  for (const entry of entries) {
    const { hours, days, agents } = state.responseTimes.get(entry.id) ?? empty;
    state.responseTimes.delete(entry.id);
    state.responseTimes.set(entry.id, {
      hours: withBucket(hours, entry, byHour),
      days: withBucket(days, entry, byDay),
      lastMs: entry.lastMs,
      agents: recentAgents(entry.agents, agents),
      writtenClusterMs: state.clusterMs,
    });
  }
  forgetOldest(state);
  return {};
}

export function recentAgents(newer: readonly string[], older: readonly string[]): string[] {
  return [...new Set([...newer, ...older])].slice(0, recentAgentsMax);
}

/** Deletes the rows without a value in the retention period, and the oldest rows if there are too many. */
function forgetOldest({ responseTimes, clusterMs }: Change<ResponseTimesState>['state']): void {
  for (const [id, { writtenClusterMs }] of responseTimes) {
    const isCurrent = clusterMs - writtenClusterMs <= byDay.steps * byDay.stepMs;
    if (isCurrent && responseTimes.size <= appliedDefinitionsMax.targets) return;
    responseTimes.delete(id);
  }
}
