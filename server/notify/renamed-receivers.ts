/** A receiver with a new name and the same destination keeps its incidents and its waiting notifications. */
import { createHash } from 'node:crypto';
import type { ReceiverConfig } from '../../proto/schema/notify/settings.ts';
import { entriesOf, type Incident, incidentKey, recordsOf, type SavedRecords } from '../fsm/tables/notify.ts';
import type { ReceiverTraits } from './reconcile/types.ts';
import type { FailedNotice, Notice, ReceiverRecord, RecordChanges } from './records.ts';

const destinationKeys = ['type', 'url', 'urls', 'routing_key', 'channel', 'chat_id', 'to', 'args'];

/** A short hash, because URLs contain secrets and the records are in snapshots. */
export function destinationOf(config: ReceiverConfig): string {
  return createHash('sha256').update(JSON.stringify(config, destinationKeys)).digest('hex').slice(0, 8);
}

/** The records with the current names. The differences are added to `changes`. */
export function withCurrentNames(
  saved: SavedRecords,
  receivers: readonly ReceiverTraits[],
  changes: RecordChanges,
): SavedRecords {
  const records = new Map(saved);
  const move = (from: string, to: string, value: unknown) => {
    records.delete(from);
    records.set(to, value);
    changes.remove(from);
    changes.put(to, value);
  };
  for (const [old, record] of entriesOf<ReceiverRecord>(saved, 'receiver')) {
    if (receivers.some(({ name }) => name === old)) continue;
    const receiver = receivers.find(
      ({ name, destination }) => destination === record.destination && !records.has(`receiver/${name}`),
    )?.name;
    if (receiver === undefined) continue;
    for (const incident of recordsOf<Incident>(saved, `incident/${old}`)) {
      move(incidentKey(incident), incidentKey({ ...incident, receiver }), { ...incident, receiver });
    }
    for (const [id, notice] of entriesOf<Notice>(saved, 'notice').filter(
      ([, each]) => each.receiver === old,
    )) {
      move(`notice/${id}`, `notice/${id}`, { ...notice, receiver });
    }
    const failed = entriesOf<FailedNotice>(saved, 'failed').filter(
      ([, { notice }]) => notice.receiver === old,
    );
    for (const [id, { notice, result }] of failed) {
      move(`failed/${id}`, `failed/${id}`, {
        notice: { ...notice, receiver },
        result: { ...result, receiver },
      });
    }
    move(`receiver/${old}`, `receiver/${receiver}`, record);
  }
  return records;
}
