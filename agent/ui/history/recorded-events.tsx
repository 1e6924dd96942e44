/** Events of one node, service or check: those of the event log, and new ones as they happen. */
import { useEffect, useState } from 'preact/hooks';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { request } from '../data/api.ts';
import { recentEvents } from '../data/live.ts';
import { EventList } from './event-list.tsx';

/** Number of newest events, of all nodes, that are searched. */
const searchedMax = 20_000;

interface Selection {
  /** Parameters of `/v1/events`. */
  readonly query: Readonly<Record<string, string>>;
  /** The same for new events. */
  readonly matches: (event: HealthEvent) => boolean;
}

/** Newest first; a text while there are none. */
export function useEvents({ query, matches }: Selection): readonly HealthEvent[] | string {
  const [recorded, setRecorded] = useState<readonly HealthEvent[] | string>('Loading the events …');
  const search = new URLSearchParams({ last: `${searchedMax}`, ...query }).toString();
  useEffect(() => {
    let isCurrent = true;
    request<HealthEvent[]>(`/v1/events?${search}`).then(
      (events) => isCurrent && setRecorded(events.reverse()),
      (error: Error) => isCurrent && setRecorded(`The events cannot be loaded: ${error.message}`),
    );
    return () => {
      isCurrent = false;
    };
  }, [search]);
  if (typeof recorded === 'string') return recorded;
  const newest = recorded[0]?.Offset ?? 0;
  return [...recentEvents.value.filter((event) => event.Offset > newest && matches(event)), ...recorded];
}

export function RecordedEvents(selection: Selection) {
  const events = useEvents(selection);
  return (
    <section>
      <h2>Events</h2>
      {typeof events === 'string' ? <p class="quiet">{events}</p> : <EventList events={events} />}
    </section>
  );
}
