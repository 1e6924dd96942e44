/** The response times of targets, on their way from the leader's memory into the replicated state. */
import * as z from 'zod';
import { boundedName, unixMs } from '../bounded.ts';
import { call, type Nothing } from './wire.ts';

/** Maximum number of entries in one batch. */
export const batchEntriesMax = 500;
/** Maximum number of agents that are remembered to have run a check. */
export const recentAgentsMax = 6;

const ms = z.number().nonnegative();

/** The successful runs of one check within one hour. */
const hourlyTimes = z.object({
  /** See `targetCheckId`. */
  id: z.string().max(2_048),
  /** Any time within the hour. */
  atWallMs: unixMs,
  count: z.int().positive(),
  lowMs: ms,
  meanMs: ms,
  highMs: ms,
  lastMs: ms,
  agents: z.array(boundedName).max(recentAgentsMax).readonly(),
});
export type HourlyTimes = z.infer<typeof hourlyTimes>;

export const timesBatch = z.object({
  /** Identifies the batch, so that a repeated batch is ignored. */
  batchId: z.string().max(256),
  entries: z.array(hourlyTimes).max(batchEntriesMax).readonly(),
});
export type TimesBatch = z.infer<typeof timesBatch>;

export const responseTimesRpc = {
  /** Stores the response times that a server has collected as the leader. Only for servers. */
  'responseTimes.add': call(timesBatch).returns<Nothing>(),
};
