import { useEffect } from 'preact/hooks';
import { EventPages } from '../history/recorded-events.tsx';
import { Choice, SearchBar } from '../parts/search.tsx';
import { TimeField } from '../parts/time-field.tsx';
import { query, setQuery } from '../route.ts';
import { searchWords } from '../text/event-lines.ts';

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
        <TimeField name="since" label="From" />
        <TimeField name="until" label="Until" />
      </SearchBar>
      <EventPages
        params={{ q: searchWords(query('q')), kind, status, since: query('since'), until: query('until') }}
      />
    </>
  );
}
