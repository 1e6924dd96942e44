/** Finds the alerts whose notification is still queued, or was refused. */

import {
  type Incident,
  type IncidentHead,
  recordsOf,
  type SavedRecords,
  type ToldAlert,
} from '../../state/fsm/notify/table.ts';
import type { State } from '../../state/fsm/state.ts';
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

/**
 * Returns the open critical alerts of the receiver `name` that no receiver has got, and that none that works
 * is about to get. `broken` are all receivers that take nothing.
 */
export function missedBy({ notify }: Readonly<State>, name: string, broken: readonly string[]): ToldAlert[] {
  const isUndelivered = undeliveredIn(notify);
  const isCritical = (told: ToldAlert) =>
    told.severity === 'critical' && (told.current === 'critical' || told.flapping !== 'no');
  const open = recordsOf<Incident>(notify, 'incident').filter(
    ({ receiver, hasEnded }) => receiver !== eventLogReceiver && !hasEnded,
  );
  const covered = new Set(
    open.flatMap((incident) =>
      incident.members
        .filter(
          (told) =>
            isCritical(told) && !(broken.includes(incident.receiver) && isUndelivered(incident, told)),
        )
        .map(({ key }) => key),
    ),
  );
  const missed = open
    .flatMap(({ receiver, members }) => (receiver === name ? members : []))
    .filter((told) => isCritical(told) && !covered.has(told.key));
  // The first hosts of a mass failure are in two incidents.
  return [...new Map(missed.map((told) => [told.key, told])).values()];
}
