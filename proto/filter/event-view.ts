/**
 * Gives each subscriber one beginning of an alert. When an open alert comes to stand for something more, the
 * log gets an `alert.changed` with an unchanged severity. For a subscriber that selects only the added entries,
 * that event is the `alert.opened`. Each event has all that is needed to tell, so a reconnect changes nothing.
 * Also marks the event with which a node, service or check leaves the subscriber's selection.
 */
import { withoutDefinitions } from '../acl/event-access.ts';
import type { EventFilter } from '../rpc/rpc.ts';
import { hasNoNames } from '../schema/affected.ts';
import type { HealthEvent, ProblemEvidence } from '../schema/event.ts';
import { compileFirstMatch } from './event-filter.ts';
import { compileLeaving } from './listed-rows.ts';

/** Returns the event as a subscriber receives it, or null if the subscriber does not receive it. */
export type EventView = (event: HealthEvent) => HealthEvent | null;

/** `matches` is the compiled `filter`. */
export function eventView(filter: EventFilter, matches: (event: HealthEvent) => boolean): EventView {
  let firstMatch: ReturnType<typeof compileFirstMatch> | undefined;
  const isLeaving = compileLeaving(filter);
  return (event) => {
    // The agents and servers that pass the whole log on name no kinds, and need every event.
    const isAddition = event.Kind === 'alert.changed' && event.From === event.To;
    const selected = !(isAddition && filter.kinds.length > 0) && matches(event) ? event : null;
    if (selected !== null && isLeaving?.(selected)) return { ...selected, Unlisted: true };
    if (selected?.Kind === 'definitions.applied' && filter.hidesDefinitions)
      return withoutDefinitions(selected);
    const entries = event.Kind.startsWith('alert.') && (event.Evidence as ProblemEvidence | null)?.Affects;
    if (!entries || entries.at(-1)?.Added === undefined) return selected;
    const opened: HealthEvent = { ...event, Kind: 'alert.opened', From: '', Ref: 0 };
    firstMatch ??= compileFirstMatch(filter, () => undefined);
    // Entries are added only while the alert is critical.
    const match = firstMatch({ ...opened, To: 'critical' });
    // An alert has no names for a token that may read only its entries.
    const Offset = (match === 'event' ? (hasNoNames(event) ? entries[0] : undefined) : match)?.Added;
    if (Offset === undefined) return selected;
    if (Offset === event.Offset) return opened;
    return selected && (event.Kind === 'alert.opened' ? { ...event, Offset } : { ...event, Ref: Offset });
  };
}
