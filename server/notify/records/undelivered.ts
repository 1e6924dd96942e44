/** Finds the alerts whose notification is still queued, or was refused. */

import { groupBy } from '../../../proto/runtime/group-by.ts';
import {
  type Incident,
  type IncidentHead,
  recordsOf,
  type SavedRecords,
  type ToldAlert,
} from '../../state/fsm/notify/table.ts';
import type { State } from '../../state/fsm/state.ts';
import type { Alert } from '../notification.ts';
import { eventLogReceiver } from '../notification.ts';
import type { FailedNotification, QueuedNotification } from './records.ts';

type AlertTest = (incident: IncidentHead, told: ToldAlert) => boolean;

/** Returns a function that tells whether the receiver of an incident has yet to get one of its alerts. */
export function undeliveredIn(records: SavedRecords): AlertTest {
  return isIn([...recordsOf<QueuedNotification>(records, 'notice'), ...failedOf(records)]);
}

/** Like `undeliveredIn`, for the alerts whose notification the leader has given up. */
export function rejectedIn(records: SavedRecords): AlertTest {
  return isIn(failedOf(records));
}

function failedOf(records: SavedRecords): QueuedNotification[] {
  return recordsOf<FailedNotification>(records, 'failed').map(({ notice }) => notice);
}

function isIn(notifications: readonly QueuedNotification[]): AlertTest {
  const undelivered = new Set(
    notifications
      .filter(({ kind }) => ['firing', 'flapping', 'outage', 'summary'].includes(kind))
      .flatMap(({ receiver, incident, number, alerts }) => [
        ...(number === 1 ? [`${receiver} ${incident}`] : []),
        ...alerts.map(({ offset }) => `${receiver} ${offset}`),
      ]),
  );
  return ({ receiver, id }, { alert }) =>
    undelivered.has(`${receiver} ${id}`) || undelivered.has(`${receiver} ${alert.offset}`);
}

/** An open critical alert of a receiver to which nothing can be delivered. */
export interface BrokenAlert {
  readonly alert: Alert;
  /** True if no receiver has got the alert, and none that works is about to get it. */
  readonly hasReachedNobody: boolean;
}

/** Returns the open critical alerts of the receiver `name`. `broken` are all receivers that take nothing. */
export function alertsOfBroken(
  { notify }: Readonly<State>,
  name: string,
  broken: readonly string[],
): BrokenAlert[] {
  const isUndelivered = undeliveredIn(notify);
  const all = recordsOf<Incident>(notify, 'incident')
    .filter(({ receiver, hasEnded }) => receiver !== eventLogReceiver && !hasEnded)
    .flatMap((incident) => incident.members.map((told) => ({ incident, told })))
    .filter(
      ({ told }) => told.severity === 'critical' && (told.current === 'critical' || told.flapping !== 'no'),
    );
  return [...groupBy(all, ({ told }) => told.key).values()].flatMap((same) => {
    const own = same.find(({ incident }) => incident.receiver === name);
    const hasReachedNobody = same.every(
      ({ incident, told }) => broken.includes(incident.receiver) && isUndelivered(incident, told),
    );
    return own ? { alert: own.told.alert, hasReachedNobody } : [];
  });
}
