/** The replicated state of availability. Rows are replaced, never changed in place. */
import { z } from 'zod';
import type { SubjectKind } from '../../../proto/schema/rpc/availability.ts';
import { healths } from './health.ts';
import { keptFromRecordedMs, type RecordTime } from './time.ts';
import { statusNow, type Track } from './track.ts';

/** The node itself (`id` and `service` are '') or an instance, with its newest changes: the oldest first, in recorded time. */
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

/** What a node has added to the counts of the tracks. */
export const countedNode = z
  .object({
    /** Its state in the catalog. */
    state: z.string(),
    /** Recorded time of its last change. No later change is dated before it. */
    changedRecordedMs: z.int(),
    parts: z.array(part).readonly(),
  })
  .readonly();
export type CountedNode = z.infer<typeof countedNode>;

/** By name. */
export interface Tracks {
  readonly present: Map<string, Track>;
  /** In the order of their removal. */
  readonly removed: Map<string, Track>;
  /** Recorded time up to which removed ones were forgotten early; 0 if none was. */
  forgottenRecordedMs: number;
}

export interface AvailabilityState {
  /** Null before the first command. */
  recordTime: RecordTime | null;
  readonly tracks: Readonly<Record<SubjectKind, Tracks>>;
  readonly countedNodes: Map<string, CountedNode>;
}

export const subjectKinds = ['service', 'node'] as const;
/** Of services, and again of nodes. With more, the one that was removed first is forgotten. */
export const removedMax = 10_000;

export function emptyAvailability(): AvailabilityState {
  const empty = (): Tracks => ({ present: new Map(), removed: new Map(), forgottenRecordedMs: 0 });
  return { recordTime: null, tracks: { service: empty(), node: empty() }, countedNodes: new Map() };
}

export function trackOf({ present, removed }: Tracks, name: string): Track | undefined {
  return present.get(name) ?? removed.get(name);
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
    const [removedRecordedMs] = recent.at(-1)!;
    if (removedRecordedMs >= keptRecordedMs && removed.size <= removedMax) break;
    if (removedRecordedMs >= keptRecordedMs)
      tracks.forgottenRecordedMs = Math.max(tracks.forgottenRecordedMs, removedRecordedMs);
    removed.delete(oldest);
  }
}
