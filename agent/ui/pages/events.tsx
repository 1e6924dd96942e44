import { useCatalog } from '../data/live.ts';
import { EventList } from '../history/event-list.tsx';
import { useEvents } from '../history/recorded-events.tsx';
import { matchesSearch, SearchBar } from '../parts/search.tsx';

const statuses = ['failed', 'critical', 'stale', 'warning', 'passing', 'alive', 'left', 'maintenance'];

export function Events() {
  const nodes = useCatalog()?.nodes;
  const events = useEvents({ query: { last: '1000' }, matches: () => true });
  return (
    <>
      <h1 tabIndex={-1}>Events</h1>
      <SearchBar what="the last 1,000 events" statuses={statuses} />
      {typeof events === 'string' ? (
        <p class="quiet">{events}</p>
      ) : (
        <EventList
          events={events.filter(({ Node, Service, Check, Output, Kind, To }) =>
            matchesSearch(
              [Node, Service, Check, nodes?.get(Node)?.checks.get(Check)?.name ?? '', Output, Kind],
              To,
            ),
          )}
        />
      )}
    </>
  );
}
