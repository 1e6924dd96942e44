/**
 * The state machine's table for what the leader has notified and still has to notify.
 * `server/notify/records/records.ts` lists its keys. When an operator restores a snapshot, only the incidents
 * are taken from it.
 */

import * as z from 'zod';
import { boundedMap, customLimits, shortenedTo } from '../../../../proto/schema/bounded.ts';
import { healthEvent } from '../../../../proto/schema/event.ts';
import { resultCause } from '../../../../proto/schema/result-cause.ts';
import type { Change, StepOf } from '../change.ts';
import type { SkippedIndexesState } from '../events/skipped-indexes.ts';
import { ruleOf } from '../former-rules.ts';
import { withMovedTimes } from '../move-times.ts';
import type { ApplyResult } from '../outcome.ts';
import type { MemberState } from '../site-members.ts';
import { count, defineTable, sortedEntries } from '../table.ts';
import { applyUpdate, type SubscriberUpdate, type SubscriberUpdatesState } from './subscriber-updates.ts';

/**
 * Schema of a text in the saved notification state. The length limit is generous, because only the leader
 * writes this state and its writes must never be refused.
 */
export const text = shortenedTo(1024 * 1024);
/** Schema of a number that may also be infinite, because an infinite time stands for "never". */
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
  resultCause: resultCause.optional(),
  sinceWallMs: number,
  resolvedWallMs: number.nullable(),
  healthyMs: number.optional(),
  isDurationUncertain: z.boolean().optional(),
  host: text.optional(),
  labels: texts,
  offset: number,
};

/**
 * The names of the findings of a warning, and short hashes of those in its output. See
 * `server/notify/decide/alerts/warnings.ts`.
 */
export const findings = z.array(text).max(100).readonly();

const severity = z.enum(['critical', 'warning']);

/**
 * What one receiver was told of one problem. The alert stays in its incident until its end has been told.
 * `server/notify/decide/alerts/states.ts` names its states.
 */
const toldAlert = z.object({
  /** Key that identifies the failing node, check or service. `problem` below is the id of its problem. */
  key: text,
  problem: text,
  /** What notifications show of the alert. */
  alert: z.object(alertFields),
  /**
   * The part of `alert.healthyMs` that lies before the start of `problem`. It is set when the alert
   * continues with a new problem, as a flapping check does. It is negative if the alert leaves out earlier
   * failures of `problem`.
   */
  earlierHealthyMs: number.optional(),
  /** The severity with which this failure was notified to the receiver. */
  severity,
  /** The severity that the problem has now; null once it has recovered. */
  current: severity.nullable(),
  /**
   * Cluster time at which the failure last ended or began again, in milliseconds. A critical failure also
   * ends with a warning.
   */
  changedClusterMs: number,
  /**
   * Cluster time at which the failure was notified. `notifiedOffset` is the offset of the newest event at
   * that time.
   */
  notifiedClusterMs: number,
  notifiedOffset: count,
  /** Whether the receiver was told that someone has acknowledged the problem. */
  isAcknowledged: z.boolean(),
  /** The `offset` of the newest acknowledgement whose comment the receiver was told. */
  commentOffset: count.optional(),
  /**
   * What the receiver was told: that the problem is flapping, or with `lasting`, that it keeps failing. In both
   * cases, short recoveries are not told while the problem flaps.
   */
  flapping: z.enum(['no', 'yes', 'lasting']),
  /**
   * Whether the receiver is told when the problem ends. This is the `resolved` setting of the route that
   * notified the failure.
   */
  notifiesEnd: z.boolean(),
  /** Set if the receiver was last told of a warning. */
  warning: z
    .object({
      /** How long the check must pass before the end of the warning is told. */
      endsAfterMs: number,
      /** What the receiver was told of. */
      findings,
      /** When the receiver was last told of a further finding; null if never. */
      addedClusterMs: number.nullable(),
      /** Set if a critical problem has improved to this warning: when it did. */
      improvedClusterMs: number.optional(),
    })
    .optional(),
});
export type ToldAlert = Readonly<z.infer<typeof toldAlert>>;

/**
 * An incident: the alerts that one receiver was told of under one id. It is created with its
 * first notification.
 */
export const incident = z.object({
  id: text,
  receiver: text,
  /** Name of the queue that keeps this incident's notifications in order. See `QueuedNotification.lane`. */
  lane: text,
  /**
   * How the incident groups problems. `single` holds one problem. `group` holds the problems that have the
   * same values in the fields that the route's `group` setting lists. `combined` holds many problems that
   * began at about the same time.
   */
  kind: z.enum(['single', 'group', 'combined']),
  /** Scope of the outage that the incident reports, such as `datacenter dc1`; '' if it is not an outage. */
  scope: text,
  hasEnded: z.boolean(),
  /** Number of the incident's newest notification, counted from 1. */
  number: count,
  /** Cluster time at which the newest notification was created, in milliseconds. */
  notifiedClusterMs: number,
  /** The alerts. The stored name has nothing to do with gossip. */
  members: z.array(toldAlert).max(1_000_000).readonly(),
});
export type Incident = Readonly<z.infer<typeof incident>>;
/** An incident without its alerts. */
export type IncidentHead = Omit<Incident, 'members'>;

/**
 * An incident in the command `notify.save`. A number stands for the alert at that position in the stored
 * incident.
 */
export const writtenIncident = incident.extend({
  members: z.array(z.union([count, toldAlert])).max(1_000_000),
});
type WrittenIncident = z.infer<typeof writtenIncident>;

/**
 * Schema of one key-value pair of the notification state in a snapshot. It validates only incidents, because
 * a restore uses nothing else. The schemas of the other values are in
 * `server/notify/records/record-schemas.ts`.
 */
const savedRecord: z.ZodType<[string, unknown]> = z.union([
  z.tuple([z.string().startsWith('incident/'), incident]),
  z.tuple([z.string().regex(/^(?!incident\/)/), z.unknown()]),
]);

export interface NotifyState extends SubscriberUpdatesState {
  /** The saved notification state as key-value pairs. `server/notify/records/records.ts` lists the keys. */
  notify: Map<string, unknown>;
}

export const notifyTable = defineTable({
  name: 'notify',
  empty: (): NotifyState => ({ notify: new Map(), announced: new Map() }),
  records: {
    notify: {
      schema: savedRecord,
      save: ({ notify }) => sortedEntries(notify),
      load: ({ notify }, [key, value]) => notify.set(key, value),
    },
    announced: {
      schema: z.tuple([z.string(), healthEvent]),
      save: ({ announced }) => announced,
      load: ({ announced }, row) => announced.set(...row),
    },
  },
  restore({ state }, saved, { isSameLog }) {
    const limited = isSameLog ? [] : ruleOf(state, limitedReceiversIn)(saved.notify);
    state.notify = new Map([...mergeRecords(state.notify, saved.notify, isSameLog), ...limited]);
  },
  // A new map makes the leader load the records again.
  onClockStep(state, { stepOf }) {
    state.notify = new Map(withMovedRecords([...state.notify], stepOf));
  },
  commands: {
    'notify.save': { apply: applyNotifySave },
  },
});

/** The changes to the saved notification state that one Raft command makes. */
export interface RecordBatch {
  readonly put: Array<[string, unknown]>;
  readonly remove: string[];
  readonly announcements: SubscriberUpdate[];
}

function applyNotifySave(
  change: Change<NotifyState & SkippedIndexesState & MemberState>,
  { put, remove, announcements }: RecordBatch,
): ApplyResult {
  const { state } = change;
  for (const update of announcements) applyUpdate(change, update);
  for (const key of remove) state.notify.delete(key);
  for (const [key, value] of put) {
    const isIncident = key.startsWith('incident/');
    state.notify.set(
      key,
      isIncident ? withStoredAlerts(value as WrittenIncident, state.notify.get(key)) : value,
    );
  }
  return {};
}

/**
 * A position lacks its alert only if an operator has skipped an earlier Raft entry. That failure is then
 * notified again.
 */
function withStoredAlerts(written: WrittenIncident, stored: unknown): Incident {
  const before = (stored as Incident | undefined)?.members ?? [];
  const members = written.members.map((each) => (typeof each === 'number' ? before[each] : each));
  return { ...written, members: members.filter((each) => each !== undefined) };
}

/** The times in the records. `record-schemas.ts`, which knows their types, verifies that none is missing. */
export const recordTimes = {
  sinceWallMs: true,
  resolvedWallMs: true,
  criticalSinceWallMs: true,
  reopenedWallMs: true,
  startPeriodUntilWallMs: true,
  atWallMs: true,
};

/**
 * Moves the times in these records by a step of the clock. A notification stays as it is, so that each
 * attempt sends the same text.
 */
export function withMovedRecords(records: RecordBatch['put'], stepOf: StepOf): RecordBatch['put'] {
  return records.map((record) =>
    /^(notice|failed)\//.test(record[0]) ? record : withMovedTimes(record, stepOf, recordTimes),
  );
}

export type SavedRecords = ReadonlyMap<string, unknown>;

/** The values whose key starts with `prefix/`. */
export function recordsOf<T>(records: SavedRecords, prefix: string): T[] {
  return entriesOf<T>(records, prefix).map(([, value]) => value);
}

/**
 * Returns the records whose key starts with `prefix/`, each as a pair of the rest of the key and the value.
 */
export function entriesOf<T>(records: SavedRecords, prefix: string): Array<[string, T]> {
  const start = `${prefix}/`;
  const entries: Array<[string, T]> = [];
  for (const [key, value] of records)
    if (key.startsWith(start)) entries.push([key.slice(start.length), value as T]);
  return entries;
}

export function incidentKey({ receiver, id }: Pick<Incident, 'receiver' | 'id'>): string {
  return `incident/${receiver}/${id}`;
}

/** A restore must give no receiver more to read. See `server/notify/records/limited-receivers.ts`. */
export function limitedReceiversIn(restored: SavedRecords): Array<[string, unknown]> {
  return entriesOf<Record<string, unknown> | null>(restored, 'receiver')
    .filter(([, record]) => record?.getsDefaults !== true && typeof record?.destination === 'string')
    .map(([name, record]) => [
      `receiver/${name}`,
      {
        delivered: 0,
        failed: 0,
        destination: record!.destination,
        ...(record!.getsDefaults === false && { getsDefaults: false }),
      },
    ]);
}

/**
 * Returns the notification state to use after a restore. A cluster that restores its own snapshot keeps its
 * current state, which is newer. A new cluster takes from the snapshot only the incidents whose first
 * notification was delivered, so that their receivers hear of the end. All other problems are notified as
 * new.
 */
function mergeRecords(
  present: SavedRecords,
  restored: SavedRecords,
  isSameLog: boolean,
): Map<string, unknown> {
  if (isSameLog && present.size > 0) return new Map(present);
  // Find the incidents whose first notification was still undelivered. Check the field types here, because a
  // restore validates only the incidents and not the queued notifications.
  const undelivered = recordsOf<Record<string, unknown> | null>(restored, 'notice').flatMap((queued) =>
    queued?.number === 1 && typeof queued.receiver === 'string' && typeof queued.incident === 'string'
      ? incidentKey({ receiver: queued.receiver, id: queued.incident })
      : [],
  );
  const merged = new Map<string, unknown>();
  for (const saved of recordsOf<Incident>(restored, 'incident')) {
    // Reset the offsets and cluster times, because values from another event log are meaningless in this one.
    const members = saved.members.map((toldAlert) => ({
      ...toldAlert,
      notifiedOffset: 0,
      notifiedClusterMs: 0,
      changedClusterMs: 0,
    }));
    merged.set(incidentKey(saved), { ...saved, notifiedClusterMs: 0, members });
  }
  for (const key of undelivered) merged.delete(key);
  return new Map([...merged, ...present]);
}
