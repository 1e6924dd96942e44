/**
 * A receiver that has got only what names it may be a customer's. It stays limited until it has `default: true`,
 * so that neither the removal of its route nor an upgrade tells it of others. The leader notes in the record of
 * each receiver whether it gets the default routes. A record from before that was noted has no such note.
 */
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import { restReceivers } from '../../../proto/schema/notify/routes.ts';
import { destinationOf } from '../../state/fsm/notify/destination.ts';
import { recordsOf } from '../../state/fsm/notify/table.ts';
import type { State } from '../../state/fsm/state.ts';
import type { ReceiverRecord } from './records.ts';

/** Returns the receivers to which `config` gives the rest, and that must not get it. */
export function stillLimited({ notify }: Readonly<State>, config: NotifyConfig): string[] {
  const recordOf = (name: string) => {
    const named = notify.get(`receiver/${name}`) as ReceiverRecord | undefined;
    if (named && !named.isRemoved) return named;
    const wanted = destinationOf(config.receivers.find((each) => each.name === name)!);
    return recordsOf<ReceiverRecord>(notify, 'receiver').find(({ destination }) => destination === wanted);
  };
  return restReceivers(config.routes).filter((name) => {
    const record = recordOf(name);
    if (record?.getsDefaults === undefined) return record !== undefined;
    // Rules with one receiver mean it to get the rest.
    return !record.getsDefaults && config.receivers.length > 1;
  });
}

/** Returns the note for the record of a receiver. A limited one without a note gets none. */
export function noteOfDefaults(saved: ReceiverRecord | undefined, getsDefaults: boolean) {
  return getsDefaults || !saved || 'getsDefaults' in saved ? { getsDefaults } : {};
}
