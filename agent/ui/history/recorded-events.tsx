/** Events from the whole event log, one page at a time. The newest page gets new events as they happen. */
import { useEffect, useRef } from 'preact/hooks';
import { kindsWithoutProblems } from '../../../proto/schema/constants.ts';
import { byObservation } from '../../../proto/schema/event-time.ts';
import type { ApiFoundEvents } from '../../api/http/events/event-routes-schemas.ts';
import { type Params, requestInTurn, withParams } from '../data/api.ts';
import { useLive } from '../data/live.ts';
import { PageButton } from '../parts/pager.tsx';
import { At } from '../parts/since.tsx';
import { TimeField } from '../parts/time-field.tsx';
import { href, query, setQuery } from '../route.ts';
import { linesOf } from '../text/event-lines.ts';
import { EventList } from './event-list.tsx';

/**
 * Number of events that are loaded for one page. It is far above the number of lines, because one line may
 * combine many events.
 */
export const pageEvents = 200;

/** The newest `limit` events that match these parameters of `/v1/events/search`. */
export function useEvents(params: Params, limit: number): ApiFoundEvents | undefined {
  const pathOf = (after?: number) => withParams('/v1/events/search', { ...params, limit, after });
  const read = async (signal: AbortSignal, known: ApiFoundEvents | undefined) => {
    const found = await requestInTurn<ApiFoundEvents>(pathOf(known?.Offset), signal);
    if (known === undefined) return found;
    if (found.Before !== 0 || found.Log !== known.Log) return requestInTurn<ApiFoundEvents>(pathOf(), signal);
    // Keep the known events if the response is not newer. The agent may have connected to a server that is
    // behind.
    if (found.Offset <= known.Offset) return known;
    const all = [...found.Events, ...known.Events];
    if (params.timeline) all.sort((a, b) => byObservation(b.Event, a.Event));
    const Before = all.length > limit ? all[limit - 1]!.Event.Offset : known.Before;
    return { ...known, Events: all.slice(0, limit), Before, Offset: found.Offset };
  };
  return useLive(pathOf(), { read });
}

export function EventPages({ params, linesMax = 50 }: { params: Params; linesMax?: number }) {
  const selection = JSON.stringify(params);
  // The address has the page, so that it can be shared. `starts` has the pages that have led to it.
  const opened = useRef({ selection, starts: [] as string[] });
  const before = opened.current.selection === selection ? query('before') : '';
  useEffect(() => {
    if (opened.current.selection !== selection) setQuery('before', '');
    opened.current = { selection, starts: [] };
  }, [selection]);
  const kind = params.kind || kindsWithoutProblems;
  const found = useEvents({ ...params, kind, before, timeline: 'newest' }, pageEvents);
  if (found === undefined) return <p class="quiet">Loading the events …</p>;
  const { Since } = found;
  // The API also takes the name for the id of an instance, which may belong to another service.
  const Events = found.Events.filter(
    ({ Event }) => !params.service || ['', params.service].includes(Event.ServiceName),
  );
  const { used } = linesOf(Events, linesMax);
  const Before = used < Events.length ? Events[used - 1]!.Event.Offset : found.Before;
  const openNewer = () => setQuery('before', opened.current.starts.pop() ?? '');
  const openOlder = () => {
    opened.current.starts.push(before);
    setQuery('before', `${Before}`);
  };
  return (
    <>
      <EventList events={Events.slice(0, used)} />
      <p class="more">
        {(Before !== 0 || before !== '') && (
          <>
            <PageButton isDisabled={before === ''} turn={openNewer}>
              Newer
            </PageButton>{' '}
            <PageButton isDisabled={Before === 0} turn={openOlder}>
              Older
            </PageButton>{' '}
          </>
        )}
        {Since !== '' && used === Events.length && used < pageEvents && (
          <>
            {Before === 0 ? 'The event log begins at' : 'Searched back to'} <At ms={Date.parse(Since)} />.
          </>
        )}
      </p>
    </>
  );
}

/** The events of one service or node, on its own page. */
export function RecordedEvents({ of }: { of: { service: string } | { node: string } }) {
  const params = { ...of, since: query('since'), until: query('until') };
  return (
    <section>
      <div class="title">
        <h2>Events</h2>
        <a href={withParams(href('events'), params)}>Open in Events</a>
      </div>
      <PeriodFields />
      <EventPages params={params} linesMax={8} />
    </section>
  );
}

export function PeriodFields() {
  return (
    <div class="search">
      <TimeField name="since" label="From" />
      <TimeField name="until" label="Until" />
    </div>
  );
}
