/** Silences suppress notifications for some time. The events are still written to the event log. */

import * as z from 'zod';
import { boundedMap } from '../bounded.ts';
import { announcementLengthMax } from '../constants.ts';
import { unixMsMax } from '../limits.ts';
import { call, type Nothing } from './wire.ts';

const pattern = z.string().max(512);
const unixMs = z.number().int().nonnegative().max(unixMsMax);

/**
 * Maximum number of silences that the servers store. The same number applies again to the silences that hosts
 * have added.
 */
export const silencesMax = 1_000;
export const silenceMsMax = 366 * 24 * 3_600_000;
/**
 * The limits of a host that silences itself: the length of a silence, the silences at one time, and the
 * labels of a silence.
 */
export const hostSilenceLimits = { durationMs: 24 * 3_600_000, count: 10, labels: 4 } as const;

/** What a silence applies to, as patterns with `*` and `?`. Every pattern that is not '' must match. */
export const silenceMatch = z.object({
  node: pattern,
  /** Pattern for the ID or name of the service. */
  service: pattern,
  /** Pattern for the ID or name of the check. */
  check: pattern,
  /** Pattern that at least one tag of the service must match. */
  tag: pattern,
  labels: boundedMap(pattern, 128, z.string().max(128)),
});
export type SilenceMatch = z.infer<typeof silenceMatch>;

/**
 * A time in which no server ran, and which the servers measured with wall clocks because their hosts had
 * booted.
 */
export const bootStop = z.object({ fromWallMs: z.number(), untilWallMs: z.number() }).readonly();
export type BootStop = z.infer<typeof bootStop>;

export const announcementText = z.string().max(announcementLengthMax);

export const silence = z.object({
  id: z.string().min(1).max(64),
  /** Who created the silence. */
  by: z.string().max(256),
  reason: z.string().max(1_024),
  match: silenceMatch,
  /** Set if a host has silenced itself. The silence then applies only to the node with exactly this name. */
  host: pattern.optional(),
  /** Set for planned maintenance: the nodes or sites that it names are in maintenance while it is active. */
  isMaintenance: z.literal(true).optional(),
  /** The text for the status page, and when it was written. Unlike `reason` and `by`, it is public. */
  announcement: z.object({ text: announcementText, atWallMs: z.number() }).optional(),
  startWallMs: unixMs,
  /**
   * Set if the silence began when it was created, or before a step. `startWallMs` then moves with each step
   * of the servers' clock.
   */
  isElapsed: z.literal(true).optional(),
  /**
   * The last stop of all servers that ended with a boot. The stop does not end the silence while its length
   * is unconfirmed.
   */
  bootStop: bootStop.optional(),
  /** Duration of the silence, or of each occurrence of a recurring silence. */
  durationMs: z.number().int().positive().max(silenceMsMax),
  /**
   * The schedule of a recurring silence, which repeats from `startWallMs` until `endWallMs` (null: forever).
   * Null for a one-time silence.
   */
  recurring: z
    .object({
      cron: z.string().max(256),
      timezone: z.string().max(64),
      /** Set if no zone was written. `timezone` is then that of the cluster, and changes with it. */
      isInClusterZone: z.literal(true).optional(),
      endWallMs: unixMs.nullable(),
    })
    .nullable(),
});
export type Silence = z.infer<typeof silence>;

/**
 * A silence to be created. If `startWallMs` is null, the silence begins when the leader writes the command,
 * by the leader's clock.
 */
export const silenceDraft = silence
  .omit({ isElapsed: true, bootStop: true, host: true, isMaintenance: true, announcement: true })
  .extend({ startWallMs: unixMs.nullable() });
export type SilenceDraft = z.infer<typeof silenceDraft>;

/** A silence together with whether it is active now and when it is next active. */
export interface SilenceStatus extends Silence {
  /** End of the current occurrence, or null while the silence is not active. */
  readonly activeUntilWallMs: number | null;
  /** When the silence next becomes active, or null if it never will again. */
  readonly nextWallMs: number | null;
  /** In a list: the title of the node that the silence names. */
  readonly title?: string;
  /** In a list: the value for `seen`. A server that sends none ignores `seen`. */
  readonly revision?: string;
}

/** The write rejects with INDEX_CHANGED unless the silence has this `revision`. */
const seen = z.string().max(64).optional();

export const silenceRpc = {
  /** Stores a silence. Returns it together with the number of nodes and checks that it currently matches. */
  'silence.put': call(
    z.object({
      silence: silenceDraft,
      isMaintenance: z.boolean().optional(),
      announcement: announcementText.optional(),
      seen,
    }),
  ).returns<{
    silence: SilenceStatus;
    nodes: number;
    checks: number;
  }>(),
  /**
   * Removes a silence. With `keepsLater`, repeated maintenance only ends for now. Rejects with NOT_FOUND for an
   * unknown ID.
   */
  'silence.remove': call(
    z.object({ id: z.string(), by: silence.shape.by.optional(), keepsLater: z.boolean().optional(), seen }),
  ).returns<Nothing>(),
  /** Returns all silences, or with `host` only those that this host has added for itself. */
  'silence.list': call(z.object({ host: pattern.optional() })).returns<{
    silences: readonly SilenceStatus[];
  }>(),
};
