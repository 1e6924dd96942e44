/**
 * The overview page: the current problems, worst first, the map of the fleet, the services and the newest
 * events.
 */

import { useState } from 'preact/hooks';
import { eventKinds } from '../../../proto/schema/constants.ts';
import { countText, expectedText, headlineOf } from '../../api/text/problems.ts';
import { problemCounts, useAllProblems, useList } from '../data/lists.ts';
import { isStale } from '../data/live.ts';
import { EventList } from '../history/event-list.tsx';
import { pageEvents, useEvents } from '../history/recorded-events.tsx';
import { FleetCounts } from '../parts/fleet-counts.tsx';
import { FleetMapSection, MapSummary, useFleetMap } from '../parts/fleet-map.tsx';
import { LastFailures } from '../parts/last-failures.tsx';
import { usePager } from '../parts/pager.tsx';
import { ProblemEntries, ProblemList, problemsPerPage } from '../parts/problem-list.tsx';
import { ServiceCards } from '../parts/service-cards.tsx';
import { toneOf } from '../parts/status.tsx';
import { href } from '../route.ts';
import { BrokenReceivers } from './notifications.tsx';

/**
 * Event kinds that the overview hides, such as registrations, because they are of no interest during an
 * outage.
 */
const registrations = /^(problem\.|alert\.|check\.(added|removed)|service\.(?!changed)|node\.evidence)/;
const shownKinds = eventKinds.filter((kind) => !registrations.test(kind));

/** Up to this number of cards, the events fit below the problems on the first screen. */
const fewCardsMax = 3;

export function Overview() {
  const pager = usePager(problemsPerPage);
  const problems = useAllProblems({ expected: false, grouped: true, ...pager.page });
  const services = useList('services', { limit: 24 });
  const events = useEvents({ kind: shownKinds }, pageEvents);
  const [showsExpected, showExpected] = useState(false);
  const map = useFleetMap();
  const counts = problemCounts.value;
  const { text, tone } = headline();
  const cards = problems?.Rows.length ?? 0;
  const layout = cards === 0 ? 'no-cards' : cards <= fewCardsMax ? 'few-cards' : 'many-cards';
  // A card is about as high as two events.
  const eventLines = { 'no-cards': 12, 'few-cards': 6, 'many-cards': 2 * cards }[layout];
  return (
    <>
      <h1 tabIndex={-1} class={tone}>
        {text}
        {/* A card can hold many problems. It says how many, so the reader can add them up to the headline. */}
        {problems !== undefined && problems.Matching !== problems.Counts.Open && (
          <span class="quiet"> on {countText(problems.Matching, 'card')}</span>
        )}
      </h1>
      <FleetCounts map={map} />
      {map !== undefined && <MapSummary map={map} />}
      <BrokenReceivers />
      <div class={`overview ${layout}`}>
        <div class="failures">
          {problems === undefined && isStale.value && <LastFailures />}
          <ProblemEntries page={problems} selection={{ expected: false }} />
          {pager.buttons(problems?.Matching)}
          {counts !== null && counts.Expected > 0 && (
            <details class="expected" onToggle={(event) => showExpected(event.currentTarget.open)}>
              <summary>{expectedText(counts)}</summary>
              {showsExpected && <ProblemList selection={{ expected: true }} />}
            </details>
          )}
        </div>
        <div class="fleet">
          {map !== undefined && <FleetMapSection map={map} />}
          {services !== undefined && (
            <section>
              <div class="title">
                <h2>Services</h2>
                <a href={href('services')}>All {services.Total.toLocaleString()}</a>
              </div>
              <ServiceCards services={services.Rows} />
            </section>
          )}
        </div>
        {events !== undefined && (
          <section class="latest">
            <div class="title">
              <h2>Latest events</h2>
              <a href={href('events')}>All events</a>
            </div>
            <EventList events={events.Events} linesMax={eventLines} />
          </section>
        )}
      </div>
    </>
  );
}

function headline(): { text: string; tone: string } {
  const counts = problemCounts.value;
  if (!counts?.Open && isStale.value) return { text: 'The current state is unknown', tone: 'quiet' };
  if (counts === null) return { text: 'Loading …', tone: 'quiet' };
  return { text: headlineOf(counts), tone: toneOf(counts.Severity || 'passing') };
}
