/** What the leader has notified and still has to notify. `server/notify/records.ts` lists the keys. Only incidents are restored. */
import { z } from 'zod';
import type { Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';
import { count, defineTable, sortedEntries } from '../table.ts';

/** Which problems share an incident. */
const laneKinds = [
  /** One node or check. */
  'single',
  /** The problems with the same values of `group`. */
  'group',
  /** A node, check or group that is flapping. Its problems last until they are steady. */
  'flapping',
  /** The members of one outage. */
  'outage',
  /** All problems that start while the receiver would get too many notifications. */
  'overflow',
] as const;
export type LaneKind = (typeof laneKinds)[number];

const savedMember = z.object({
  alert: z.object({
    node: z.string(),
    service: z.string(),
    check: z.string(),
    name: z.string(),
    status: z.string(),
    output: z.string(),
    sinceMs: z.number(),
    resolvedMs: z.number().nullable(),
    labels: z.record(z.string(), z.string()),
    offset: count,
  }),
  /** The worst severity that was notified. */
  severity: z.enum(['critical', 'warning']),
});
export type SavedMember = Readonly<z.infer<typeof savedMember>>;

const savedIncident = z.object({
  id: z.string(),
  receiver: z.string(),
  lane: z.string(),
  kind: z.enum(laneKinds),
  /** Of an outage. */
  scope: z.string().optional(),
  hasEnded: z.boolean(),
  /** Number of the newest notification. */
  number: count,
  /** Time of the cluster when that was made, in milliseconds. */
  notifiedMs: z.number(),
  members: z.array(savedMember).readonly(),
});
export type SavedIncident = Readonly<z.infer<typeof savedIncident>>;

const savedRecord: z.ZodType<[string, unknown]> = z.union([
  z.tuple([z.string().startsWith('incident/'), savedIncident]),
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

export function incidentKey({ receiver, id }: Pick<SavedIncident, 'receiver' | 'id'>): string {
  return `incident/${receiver}/${id}`;
}

/**
 * The records after a restore. Those of the running cluster are newer than those of its snapshot. A new cluster takes over only the
 * incidents whose first notification was delivered: they are not notified twice, and the other problems are notified as new ones.
 */
export function mergeRecords(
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
  for (const saved of recordsOf<SavedIncident>(restored, 'incident')) {
    // An acknowledgement applies to the problems before its offset, which is an offset of the new log.
    const members = saved.members.map((member) => ({ ...member, alert: { ...member.alert, offset: 0 } }));
    merged.set(incidentKey(saved), { ...saved, members });
  }
  for (const key of undelivered) merged.delete(key);
  return new Map([...merged, ...present]);
}
