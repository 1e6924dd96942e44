/** Events from the whole event log, one page at a time. The newest page gets new events as they happen. */
import { useState } from 'preact/hooks';
import { kindsWithoutProblems } from '../../../proto/schema/constants.ts';
import type { ApiFoundEvents } from '../../api/http/events/event-routes-schemas.ts';
import { type Params, requestInTurn, withParams } from '../data/api.ts';
import { useLive } from '../data/live.ts';
import { At } from '../parts/since.tsx';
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
    if (known === undefined || found.Before !== 0) return found;
    if (found.Log !== known.Log) return requestInTurn<ApiFoundEvents>(pathOf(), signal);
    // Keep the known events if the response is not newer. The agent may have connected to a server that is
    // behind.
    if (found.Offset <= known.Offset) return known;
    const all = [...found.Events, ...known.Events];
    const Before = all.length > limit ? all[limit - 1]!.Event.Offset : known.Before;
    return { ...known, Events: all.slice(0, limit), Before, Offset: found.Offset };
  };
  return useLive(pathOf(), { read });
}

export function EventPages({ params, linesMax = 50 }: { params: Params; linesMax?: number }) {
  const selection = JSON.stringify(params);
  /** The paging state. `starts` holds the `before` offset of each older page that the user has opened. */
  const [opened, open] = useState({ selection, starts: [] as readonly number[] });
  const starts = opened.selection === selection ? opened.starts : [];
  const kind = params.kind || kindsWithoutProblems;
  const found = useEvents({ ...params, kind, before: starts.at(-1) }, pageEvents);
  if (found === undefined) return <p class="quiet">Loading the events …</p>;
  const { Events, Since } = found;
  const { used } = linesOf(Events, linesMax);
  const Before = used < Events.length ? Events[used - 1]!.Event.Offset : found.Before;
  const hasOlder = Before !== 0 && Before < (starts.at(-1) ?? Number.POSITIVE_INFINITY);
  return (
    <>
      <EventList events={Events.slice(0, used)} />
      <p class="more">
        {(Before !== 0 || starts.length > 0) && (
          <>
            <button
              type="button"
              disabled={starts.length === 0}
              onClick={() => open({ selection, starts: starts.slice(0, -1) })}
            >
              Newer
            </button>{' '}
            <button
              type="button"
              disabled={!hasOlder}
              onClick={() => open({ selection, starts: [...starts, Before] })}
            >
              Older
            </button>{' '}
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

export function RecordedEvents({ params }: { params: Params }) {
  return (
    <section>
      <h2>Events</h2>
      <EventPages params={params} linesMax={8} />
    </section>
  );
}
