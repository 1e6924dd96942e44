/**
 * The data that the servers replicate for the uptime history of services and nodes. Rows are replaced, never
 * changed in place.
 */
import * as z from 'zod';
import type { SubjectKind } from '../../../../proto/schema/rpc/availability.ts';
import { excessKeys } from '../fair-order.ts';
import { healths } from './health.ts';
import { keptFromRecordedMs, type RecordTime } from './time.ts';
import { statusNow, statusOf, type Track } from './track.ts';

/**
 * The latest health changes of the node itself (`id` and `service` are '') or of one service instance, oldest
 * first. Their times are on the clock of the uptime history (see `time.ts`).
 */
const part = z
  .object({
    id: z.string(),
    service: z.string(),
    changes: z
      .array(z.tuple([z.int(), z.enum(healths)]).readonly())
      .min(1)
      .readonly(),
  })
  .readonly();
export type Part = z.infer<typeof part>;

/**
 * The last recorded health of a node and its service instances. Comparing this record with the catalog shows
 * which changes still have to be added to the uptime history.
 */
export const countedNode = z
  .object({
    /** The node's state in the catalog, such as `alive`. */
    state: z.string(),
    /**
     * Time of the node's last change, on the clock of the uptime history. A change that is reported later is
     * never dated before this time, except on a remote host.
     */
    changedRecordedMs: z.int(),
    parts: z.array(part).readonly(),
    /** The absence from which the host has last returned. See `late-results.ts`. */
    lastAbsence: z
      .object({
        fromRecordedMs: z.int(),
        untilRecordedMs: z.int(),
        /** Whether only the agent was restarted, so that the time is unknown for a healthy instance. */
        isRestart: z.boolean(),
        /** The instances that went with a shutdown, and that the agent has not registered again. */
        removed: z.array(part).readonly(),
      })
      .readonly()
      .exactOptional(),
  })
  .readonly();
export type CountedNode = z.infer<typeof countedNode>;

/** A target whose critical checks all have a parent. See `failed-parents.ts`. */
export const failingDependent = z
  .object({
    /** The nodes and services whose state decides whether a parent of the target is down. */
    nodes: z.array(z.string()).readonly(),
    services: z.array(z.string()).readonly(),
    /**
     * How long the checks may stay critical after the parent has recovered. Null if no parent explains the
     * failure.
     */
    recoveryMs: z.int().nullable(),
  })
  .readonly();
export type FailingDependent = z.infer<typeof failingDependent>;

/** The availability histories of all services, or of all nodes, by name. */
export interface Tracks {
  readonly present: Map<string, Track>;
  /** The histories of the services or nodes that are no longer registered, in the order of their removal. */
  readonly removed: Map<string, Track>;
  /**
   * Tells reports up to when they may be incomplete. If more than `removedMax` services or nodes have been
   * removed, the oldest of their histories are deleted early. This field is the latest removal time among the
   * deleted histories; 0 if no history was deleted early.
   */
  forgottenRecordedMs: number;
}

export interface AvailabilityState {
  /** The clock by which availability is recorded; null before the first command. */
  recordTime: RecordTime | null;
  readonly tracks: Readonly<Record<SubjectKind, Tracks>>;
  readonly countedNodes: Map<string, CountedNode>;
  readonly failingDependents: Map<string, FailingDependent>;
  /**
   * The services whose failed instances were deregistered, by name. The value is true while the uptime
   * history counts the removed instances as one instance that is down. The value is false while the service
   * is in maintenance.
   */
  readonly countedRemovals: Map<string, boolean>;
}

export const subjectKinds = ['service', 'node'] as const;
/**
 * Maximum number of removed services, and separately of removed nodes, whose history is kept. Beyond that,
 * the histories that were removed first are deleted; for services, those of the hosts that have the most.
 */
export const removedMax = 10_000;

export function emptyAvailability(): AvailabilityState {
  const empty = (): Tracks => ({ present: new Map(), removed: new Map(), forgottenRecordedMs: 0 });
  return {
    recordTime: null,
    tracks: { service: empty(), node: empty() },
    countedNodes: new Map(),
    failingDependents: new Map(),
    countedRemovals: new Map(),
  };
}

export function trackOf({ present, removed }: Tracks, name: string): Track | undefined {
  return present.get(name) ?? removed.get(name);
}

/** Returns when a predecessor of this node was removed, or -Infinity if none was of late. */
export function lastRemovalClusterMs({ tracks, recordTime }: AvailabilityState, node: string): number {
  const removal = tracks.node.present.get(node)?.recent.findLast((row) => statusOf(row) === 'absent');
  return removal && recordTime ? removal[0] + recordTime.clusterMs - recordTime.nowRecordedMs : -Infinity;
}

export function putTrack(tracks: Tracks, name: string, row: Track, time: RecordTime): void {
  const { present, removed } = tracks;
  removed.delete(name);
  if (statusNow(row) !== 'absent') {
    present.set(name, row);
    return;
  }
  present.delete(name);
  removed.set(name, row);
  const keptRecordedMs = keptFromRecordedMs(time);
  for (const [oldest, { recent }] of removed) {
    if (recent.at(-1)![0] >= keptRecordedMs) break;
    removed.delete(oldest);
  }
  if (removed.size <= removedMax) return;
  // Finding the hosts with the most services reads all histories, so 500 are deleted at once.
  const excess =
    row.node === undefined ? [removed.keys().next().value!] : excessKeys(removed, removedMax - 500);
  for (const key of excess) {
    tracks.forgottenRecordedMs = Math.max(tracks.forgottenRecordedMs, removed.get(key)!.recent.at(-1)![0]);
    removed.delete(key);
  }
}
