/**
 * Applies a subscriber's filter to old events without parsing them. Most filters, and most tokens, look only at
 * the kind and the names of an event, which the index has. So the filter is shown a stand-in with these
 * fields, which parses the event as soon as any other field is read.
 */
import type { EventView } from '../../proto/filter/event-view.ts';
import type { StoredEvent } from '../../proto/rpc/event-page.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { healthEventFields } from '../../proto/schema/event-fields.ts';
import type { EventIndex } from './event-index.ts';

let current: StoredEvent | null = null;

/** All subscribers share this object, because a filter keeps no event. */
const standIn = { Offset: 0, Kind: '', Node: '', Service: '', ServiceName: '', Check: '', From: '', To: '' };
for (const name of Object.keys(healthEventFields) as Array<keyof HealthEvent>) {
  if (!(name in standIn))
    Object.defineProperty(standIn, name, { enumerable: true, get: () => current!.event[name] });
}

/** Returns the event as the subscriber receives it, or null if the subscriber does not receive it. */
export function selectStored(
  stored: StoredEvent,
  view: EventView,
  index: Pick<EventIndex, 'entryAt'>,
): StoredEvent | null {
  const entry = stored.isParsed ? undefined : index.entryAt(stored.offset);
  if (entry === undefined) return stored.shownAs(view(stored.event));
  current = stored;
  standIn.Offset = entry.Offset;
  standIn.Kind = entry.Kind;
  standIn.Node = entry.Node;
  standIn.Service = entry.Service;
  standIn.ServiceName = entry.ServiceName;
  standIn.Check = entry.Check;
  standIn.From = entry.From;
  standIn.To = entry.To;
  const shown = view(standIn as HealthEvent);
  if (shown === null) return null;
  // A changed event is made from the real one, which has exactly the stored keys in their order.
  return shown === standIn ? stored : stored.shownAs(view(stored.event));
}
