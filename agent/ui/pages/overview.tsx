/** The overview page: the current problems, worst first, and then everything that the user has defined. */

import { useState } from 'preact/hooks';
import { eventKinds } from '../../../proto/schema/constants.ts';
import type { FleetMap } from '../../../proto/schema/lists.ts';
import { countText, expectedText, headlineOf } from '../../api/text/problems.ts';
import { problemCounts, useAllProblems } from '../data/lists.ts';
import { isStale } from '../data/live.ts';
import { mayEdit } from '../data/rights.ts';
import { AddLinks } from '../edit/links.tsx';
import { EventList } from '../history/event-list.tsx';
import { pageEvents, useEvents } from '../history/recorded-events.tsx';
import { FleetCounts } from '../parts/fleet-counts.tsx';
import { FleetMapSection, hostsWithoutMapMax, MapSummary, useFleetMap } from '../parts/fleet-map.tsx';
import { LastFailures } from '../parts/last-failures.tsx';
import { usePager } from '../parts/pager.tsx';
import { NetworkCheckPanel, NodePanel, Panel, ServicePanel } from '../parts/panels.tsx';
import { ProblemEntries, ProblemList, problemsPerPage } from '../parts/problem-list.tsx';
import { toneOf } from '../parts/status.tsx';
import { NoticeLinks } from './notices.tsx';
import { NotificationBanners } from './notifications.tsx';

/**
 * Event kinds that the overview hides, such as registrations, because they are of no interest during an
 * outage.
 */
const registrations = /^(problem\.|alert\.|check\.removed|service\.(?!changed)|node\.evidence)/;
const shownKinds = eventKinds.filter((kind) => !registrations.test(kind));

/** A workload, unit or mount that fails is added as a failing check. */
const shownFilter = 'Kind != "check.added" or To == "critical" or To == "warning"';

const eventLinesMax = 6;

export function Overview() {
  const pager = usePager(problemsPerPage);
  const problems = useAllProblems({ expected: false, grouped: true, ...pager.page });
  const events = useEvents({ kind: shownKinds, filter: shownFilter }, pageEvents);
  const [showsExpected, showExpected] = useState(false);
  const map = useFleetMap();
  const counts = problemCounts.value;
  const { text, tone } = headline();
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
      <NotificationBanners
        unrouted={isStale.value ? 0 : (counts?.Unrouted ?? 0)}
        cards={problems?.Rows.map(({ Problem }) => Problem.CheckName)}
      />
      {mayEdit.value && <NoticeLinks hasProblems={Boolean(counts?.Open)} />}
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
      {map !== undefined && <Panels map={map} />}
      {events !== undefined && (
        <Panel title="Latest events" page="events">
          <EventList events={events.Events} linesMax={eventLinesMax} />
        </Panel>
      )}
    </>
  );
}

/** A panel shows all rows of a short list. Of a long list it shows only the worst, to leave room for others. */
function limitFor(count: number): number {
  return count <= 50 ? 50 : 10;
}

function Panels({ map }: { map: FleetMap }) {
  return (
    <>
      {map.Targets === 0 && <AddLinks kinds={map.Jobs === 0 ? ['target', 'job'] : ['target']} />}
      {map.Targets > 0 && <NodePanel kind="target" limit={limitFor(map.Targets)} />}
      <NetworkCheckPanel />
      <div class="columns">
        <div class="column">
          <NodePanel kind="host" limit={limitFor(map.Total)} />
        </div>
        <div class="column">
          {map.Jobs > 0 && <NodePanel kind="job" limit={limitFor(map.Jobs)} />}
          {map.Jobs === 0 && map.Targets > 0 && <AddLinks kinds={['job']} isQuiet />}
          {Boolean(map.Sites) && <NodePanel kind="site" limit={limitFor(map.Sites ?? 0)} />}
        </div>
      </div>
      <ServicePanel />
      {map.Total > hostsWithoutMapMax && <FleetMapSection map={map} />}
    </>
  );
}

function headline(): { text: string; tone: string } {
  const counts = problemCounts.value;
  if (!counts?.Open && isStale.value) return { text: 'The current state is unknown', tone: 'quiet' };
  if (counts === null) return { text: 'Loading …', tone: 'quiet' };
  if (counts.Unreported && !counts.Open)
    return { text: `Waiting for ${countText(counts.Unreported, 'host')} to report`, tone: 'quiet' };
  const isStarting = counts.ExpectedReasons?.start_period;
  return { text: headlineOf(counts), tone: toneOf(counts.Severity || (isStarting ? '' : 'passing')) };
}
