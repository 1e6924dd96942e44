/**
 * Detects that a receiver was renamed in the configuration, that is, has a new name but the same destination.
 * A renamed receiver keeps its incidents and its queued notifications. A new receiver that only has the name of
 * a removed one gets nothing of them.
 */

import {
  entriesOf,
  type Incident,
  incidentKey,
  recordsOf,
  type SavedRecords,
} from '../../state/fsm/notify/table.ts';
import type { ReceiverTraits } from '../notification.ts';
import type { FailedNotification, QueuedNotification, ReceiverRecord, RecordChanges } from './records.ts';

/**
 * Returns a copy of the saved notification state in which the data of each renamed receiver is moved to the
 * new name. Also adds these moves to `changes`, so that they are written to Raft.
 */
export function withCurrentNames(
  { notify: saved }: { readonly notify: SavedRecords },
  receivers: readonly ReceiverTraits[],
  changes: RecordChanges,
): SavedRecords {
  const records = new Map(saved);
  const remove = (key: string) => {
    records.delete(key);
    changes.remove(key);
  };
  const put = (key: string, value: unknown) => {
    records.set(key, value);
    changes.put(key, value);
  };
  const move = (from: string, to: string, value: unknown) => {
    remove(from);
    put(to, value);
  };
  for (const [old, record] of entriesOf<ReceiverRecord>(saved, 'receiver')) {
    const present = receivers.find(({ name }) => name === old);
    const { isRemoved, ...kept } = record;
    if (isRemoved && present?.destination === record.destination) put(`receiver/${old}`, kept);
    else if (isRemoved && present) for (const key of keysOf(saved, old)) remove(key);
    if (present !== undefined) continue;
    const receiver = receivers.find(
      ({ name, destination }) => destination === record.destination && !records.has(`receiver/${name}`),
    )?.name;
    if (receiver === undefined && !isRemoved) put(`receiver/${old}`, { ...record, isRemoved: true });
    if (receiver === undefined) continue;
    for (const incident of recordsOf<Incident>(saved, `incident/${old}`)) {
      move(incidentKey(incident), incidentKey({ ...incident, receiver }), { ...incident, receiver });
    }
    for (const [id, queued] of entriesOf<QueuedNotification>(saved, 'notice').filter(
      ([, each]) => each.receiver === old,
    )) {
      move(`notice/${id}`, `notice/${id}`, { ...queued, receiver });
    }
    const failed = entriesOf<FailedNotification>(saved, 'failed').filter(
      ([, { notice: queued }]) => queued.receiver === old,
    );
    for (const [id, { notice: queued, result }] of failed) {
      move(`failed/${id}`, `failed/${id}`, {
        notice: { ...queued, receiver },
        result: { ...result, receiver },
      });
    }
    move(`receiver/${old}`, `receiver/${receiver}`, kept);
  }
  return records;
}

function keysOf(saved: SavedRecords, receiver: string): string[] {
  const failed = entriesOf<FailedNotification>(saved, 'failed').filter(
    ([, { notice }]) => notice.receiver === receiver,
  );
  return [
    `receiver/${receiver}`,
    ...recordsOf<Incident>(saved, `incident/${receiver}`).map(incidentKey),
    ...failed.map(([id]) => `failed/${id}`),
  ];
}
