/**
 * With the previous release, a receiver without `default` got only what its routes match. An upgrade must not
 * tell it of more, so such a receiver gets the rest only if the leader has marked its record. The mark is
 * given to a new receiver, and to one that gets the default routes anyway.
 */
import { type NotifyConfig, restReceivers } from '../../../proto/schema/notify/settings.ts';
import { recordsOf } from '../../state/fsm/notify/table.ts';
import type { State } from '../../state/fsm/state.ts';
import type { ReceiverRecord } from './records.ts';
import { destinationOf } from './renamed-receivers.ts';

/** Returns the receivers to which `config` gives the rest, and that must not get it. */
export function stillLimited({ notify, level }: Readonly<State>, config: NotifyConfig): string[] {
  return restReceivers(config.routes).filter((name) => {
    const named = notify.get(`receiver/${name}`) as ReceiverRecord | undefined;
    if (named && !named.isRemoved) return !named.mayGetRest;
    const wanted = destinationOf(config.receivers.find((each) => each.name === name)!);
    const record = recordsOf<ReceiverRecord>(notify, 'receiver').find(
      ({ destination }) => destination === wanted,
    );
    return record === undefined ? level < 8 : !record.mayGetRest;
  });
}
