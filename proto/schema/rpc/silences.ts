/** Silences suppress notifications for some time. The events are still written to the event log. */

import { z } from 'zod';
import { boundedMap } from '../bounded.ts';
import { unixMsMax } from '../limits.ts';
import { call, type Nothing, noParams } from './wire.ts';

const pattern = z.string().max(512);
const unixMs = z.number().int().nonnegative().max(unixMsMax);

/** Silences that the servers store. */
export const silencesMax = 1_000;
export const silenceMsMax = 366 * 24 * 3_600_000;

/** Patterns with `*` and `?`. All that are given must match; '' is not given. */
export const silenceMatch = z.object({
  node: pattern,
  /** Id or name. */
  service: pattern,
  /** Id or name. */
  check: pattern,
  /** One of the tags of the service. */
  tag: pattern,
  labels: boundedMap(pattern, 128, z.string().max(128)),
});
export type SilenceMatch = z.infer<typeof silenceMatch>;

export const silence = z.object({
  id: z.string().min(1).max(64),
  /** Who wants it. */
  by: z.string().max(256),
  reason: z.string().max(1_024),
  match: silenceMatch,
  startWallMs: unixMs,
  /** Length of the silence, or of each one of a recurring silence. */
  durationMs: z.number().int().positive().max(silenceMsMax),
  /** Schedule from `startWallMs` until `endWallMs` (null: no end). Null for a silence that applies only once. */
  recurring: z
    .object({ cron: z.string().max(256), timezone: z.string().max(64), endWallMs: unixMs.nullable() })
    .nullable(),
});
export type Silence = z.infer<typeof silence>;

/** Without `startWallMs` it begins when the command is written, by the leader's clock. */
export const silenceDraft = silence.extend({ startWallMs: unixMs.nullable() });
export type SilenceDraft = z.infer<typeof silenceDraft>;

/** Whether a silence applies now, and what it applies to. */
export interface SilenceStatus extends Silence {
  /** End of the current silence; null while it does not apply. */
  readonly activeUntilWallMs: number | null;
  /** Start of the next one; null if there is none. */
  readonly nextWallMs: number | null;
}

export const silenceRpc = {
  /** Returns the silence and how many nodes and checks it applies to now. */
  'silence.put': call(z.object({ silence: silenceDraft })).returns<{
    silence: SilenceStatus;
    nodes: number;
    checks: number;
  }>(),
  /** Rejects with NOT_FOUND. */
  'silence.remove': call(z.object({ id: z.string() })).returns<Nothing>(),
  'silence.list': call(noParams).returns<{ silences: readonly SilenceStatus[] }>(),
};
