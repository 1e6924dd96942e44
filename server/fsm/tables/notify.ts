/** What the leader has notified and still has to notify. `server/notify/records.ts` lists the keys. Only incidents are restored. */

import { z } from 'zod';
import { boundedMap, customLimits, shortenedTo } from '../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';
import { count, defineTable, sortedEntries } from '../table.ts';

/** The leader writes these records and must never be refused, so the limits are wide. */
export const text = shortenedTo(1024 * 1024);
/** A time can be infinite, which means never. */
export const number = z.custom<number>((value) => typeof value === 'number', 'must be a number');
customLimits.add(number);
export const texts = boundedMap(text, 1_024);

export const alertFields = {
  node: text,
  service: text,
  serviceName: text.optional(),
  check: text,
  name: text,
  status: text,
  output: text,
  sinceWallMs: number,
  resolvedWallMs: number.nullable(),
  labels: texts,
  offset: number,
};

const severity = z.enum(['critical', 'warning']);

/** A node, check or service that a receiver knows as failing. It stays until its recovery was notified. */
const member = z.object({
  /** Key and id of its problem. */
  key: text,
  problem: text,
  alert: z.object(alertFields),
  /** What the receiver was told. */
  severity,
  /** What is true now; null after the recovery. */
  current: severity.nullable(),
  /** Cluster time at which `current` changed, in milliseconds. */
  changedClusterMs: number,
  /** Cluster time and newest event when the failure was notified. */
  notifiedClusterMs: number,
  notifiedOffset: count,
  /** The receiver was told of an acknowledgement. */
  isAcknowledged: z.boolean(),
  /** Short recoveries are not notified, unless it is `no`. `lasting`: a long failure was notified since. */
  flapping: z.enum(['no', 'yes', 'lasting']),
  /** `resolved` of the route by which it was notified. */
  notifiesEnd: z.boolean(),
});
export type Member = Readonly<z.infer<typeof member>>;

/** What one receiver was told under one id. It begins with its first notification. */
export const incident = z.object({
  id: text,
  receiver: text,
  /** See `Notice`. */
  lane: text,
  /** One problem, those with the same values of `group`, or many that began at the same time. */
  kind: z.enum(['single', 'group', 'combined']),
  /** Of an outage, such as `datacenter dc1`; otherwise ''. */
  scope: text,
  hasEnded: z.boolean(),
  /** Number of the newest notification. */
  number: count,
  /** Time of the cluster when that was made, in milliseconds. */
  notifiedClusterMs: number,
  members: z.array(member).max(1_000_000).readonly(),
});
export type Incident = Readonly<z.infer<typeof incident>>;

/** For a restore, which takes over only incidents. `server/notify/record-schemas.ts` has the schemas of the other records. */
const savedRecord: z.ZodType<[string, unknown]> = z.union([
  z.tuple([z.string().startsWith('incident/'), incident]),
  z.tuple([z.string().regex(/^(?!incident\/)/), z.unknown()]),
]);

export interface NotifyState {
  /** By key. */
  notify: Map<string, unknown>;
}

export const notifyTable = defineTable({
  name: 'notify',
  empty: (): NotifyState => ({ notify: new Map() }),
  records: {
    notify: {
      schema: savedRecord,
      save: ({ notify }) => sortedEntries(notify),
      load: ({ notify }, [key, value]) => notify.set(key, value),
    },
  },
  restore({ state }, saved, { isSameLog }) {
    state.notify = mergeRecords(state.notify, saved.notify, isSameLog);
  },
  commands: {
    'notify.save': { level: 1, version: 1, apply: applyNotifySave },
  },
});

/** The body of one Raft command. */
export interface RecordBatch {
  readonly put: Array<[string, unknown]>;
  readonly remove: string[];
}

function applyNotifySave({ state }: Change<NotifyState>, { put, remove }: RecordBatch): ApplyResult {
  for (const key of remove) state.notify.delete(key);
  for (const [key, value] of put) state.notify.set(key, value);
  return {};
}

export type SavedRecords = ReadonlyMap<string, unknown>;

/** The values whose key starts with `prefix/`. */
export function recordsOf<T>(records: SavedRecords, prefix: string): T[] {
  return entriesOf<T>(records, prefix).map(([, value]) => value);
}

/** As `recordsOf`, with the rest of each key. */
export function entriesOf<T>(records: SavedRecords, prefix: string): Array<[string, T]> {
  const start = `${prefix}/`;
  return [...records]
    .filter(([key]) => key.startsWith(start))
    .map(([key, value]) => [key.slice(start.length), value as T]);
}

export function incidentKey({ receiver, id }: Pick<Incident, 'receiver' | 'id'>): string {
  return `incident/${receiver}/${id}`;
}

/**
 * The records after a restore. Those of the running cluster are newer than those of its snapshot. A new cluster takes over only the
 * incidents whose first notification was delivered: they are not notified twice, and the other problems are notified as new ones.
 */
function mergeRecords(
  present: SavedRecords,
  restored: SavedRecords,
  isSameLog: boolean,
): Map<string, unknown> {
  if (isSameLog && present.size > 0) return new Map(present);
  // A restore validates incidents only.
  const undelivered = recordsOf<Record<string, unknown> | null>(restored, 'notice').flatMap((notice) =>
    notice?.number === 1 && typeof notice.receiver === 'string' && typeof notice.incident === 'string'
      ? incidentKey({ receiver: notice.receiver, id: notice.incident })
      : [],
  );
  const merged = new Map<string, unknown>();
  for (const saved of recordsOf<Incident>(restored, 'incident')) {
    // Offsets and cluster times of another log have no meaning in this one.
    const members = saved.members.map((member) => ({
      ...member,
      notifiedOffset: 0,
      notifiedClusterMs: 0,
      changedClusterMs: 0,
    }));
    merged.set(incidentKey(saved), { ...saved, notifiedClusterMs: 0, members });
  }
  for (const key of undelivered) merged.delete(key);
  return new Map([...merged, ...present]);
}
