import { useEffect } from 'preact/hooks';
import { EventPages } from '../history/recorded-events.tsx';
import { Choice, SearchBar, searchParams } from '../parts/search.tsx';
import { query, setQuery } from '../route.ts';

const allStatuses = ['failed', 'critical', 'stale', 'warning', 'passing', 'alive', 'left', 'maintenance'];
const problemStatuses = ['critical', 'warning', 'passing'];

export function Events() {
  const kind = query('kind');
  const statuses = kind === 'problem.*' ? problemStatuses : allStatuses;
  // The API refuses a status that the selected events never have, so such a status is dropped from the
  // selection.
  const status = statuses.includes(query('status')) ? query('status') : '';
  useEffect(() => {
    if (query('status') !== status) setQuery('status', status);
  });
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
      <EventPages params={{ ...searchParams(), kind, status }} />
    </>
  );
}
