import { EventPages } from '../history/recorded-events.tsx';
import { Choice, SearchBar, searchParams } from '../parts/search.tsx';
import { query } from '../route.ts';

const statuses = ['failed', 'critical', 'stale', 'warning', 'passing', 'alive', 'left', 'maintenance'];

export function Events() {
  return (
    <>
      <h1 tabIndex={-1}>Events</h1>
      <SearchBar what="events" statuses={statuses}>
        <Choice
          name="kind"
          label="Kind"
          none="All changes"
          options={['problem.*']}
          titles={{ 'problem.*': 'Only problems' }}
        />
      </SearchBar>
      <EventPages params={{ ...searchParams(), kind: query('kind') }} />
    </>
  );
}
