import { useEffect } from 'preact/hooks';
import type { ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import { usePolled } from '../data/polled.ts';
import { EventPages, PeriodFields } from '../history/recorded-events.tsx';
import { Choice, SearchBar } from '../parts/search.tsx';
import { query, setQuery } from '../route.ts';
import { searchWords } from '../text/event-lines.ts';
import { serviceTitle } from '../text/names.ts';

const allStatuses = ['failed', 'critical', 'stale', 'warning', 'passing', 'alive', 'left', 'maintenance'];
const problemStatuses = ['critical', 'warning', 'passing'];
const choicesMax = 500;
const choicesEveryMs = 60_000;

export function Events() {
  const kind = query('kind');
  const statuses = kind === 'problem.*' ? problemStatuses : allStatuses;
  // The API refuses a status that the selected events never have, so such a status is dropped from the
  // selection.
  const status = statuses.includes(query('status')) ? query('status') : '';
  useEffect(() => {
    if (query('status') !== status) setQuery('status', status);
  });
  const selection = ['service', 'node', 'since', 'until'].map((name) => [name, query(name)]);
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
        <NameChoice name="service" list="services" label="Service" none="Any service" />
        <NameChoice name="node" list="nodes" label="Host, website or cron job" none="Any host or website" />
      </SearchBar>
      <PeriodFields />
      <EventPages params={{ q: searchWords(query('q')), kind, status, ...Object.fromEntries(selection) }} />
    </>
  );
}

/** Selects exactly one service or node, whereas the search also finds the names that contain a word. */
function NameChoice({ list, ...props }: { list: string; name: string; label: string; none: string }) {
  const path = `/v1/lists/${list}?limit=${choicesMax}`;
  const [, found] = usePolled<ListPage<Pick<ListedNode, 'Name' | 'Title'>>>(path, choicesEveryMs);
  const titles = (found?.Rows ?? [])
    .map(({ Name, Title = list === 'services' ? serviceTitle(Name) : Name }) => [Name, Title] as const)
    .sort(([, a], [, b]) => a.localeCompare(b, 'en', { numeric: true }));
  return (
    <Choice
      {...props}
      options={titles.map(([name]) => name)}
      titles={Object.fromEntries(titles)}
      count={found?.Total}
      advice="use the link on their pages"
    />
  );
}
