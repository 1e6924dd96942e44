import { EventPages } from '../history/recorded-events.tsx';
import { SearchBar, searchParams } from '../parts/search.tsx';

const statuses = ['failed', 'critical', 'stale', 'warning', 'passing', 'alive', 'left', 'maintenance'];

export function Events() {
  return (
    <>
      <h1 tabIndex={-1}>Events</h1>
      <SearchBar what="events" statuses={statuses} />
      <EventPages params={searchParams()} />
    </>
  );
}
