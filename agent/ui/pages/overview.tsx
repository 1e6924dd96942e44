/** What is wrong now, the worst first; then the services and the newest events. */

import { checksOf } from '../data/catalog.ts';
import { isStale, recentEvents, services, useCatalog } from '../data/live.ts';
import { openProblems, problemList, problems } from '../data/problems.ts';
import { EventList } from '../history/event-list.tsx';
import { LastFailures } from '../parts/last-failures.tsx';
import { ProblemList } from '../parts/problem-list.tsx';
import { ServiceCards } from '../parts/service-cards.tsx';
import { toneOf } from '../parts/status.tsx';
import { href } from '../route.ts';
import { expectedText, headlineOf, nodesText } from '../text/problems.ts';
import { BrokenReceivers } from './notifications.tsx';

/** Of no interest during an outage. */
const registrations = /^(check\.(added|removed)|service\.(?!changed)|node\.evidence)/;

export function Overview() {
  const catalog = useCatalog()!;
  const list = problemList.value;
  const expected = problems.value.filter(({ Expected }) => Expected);
  const checks = [...catalog.nodes.values()].flatMap(checksOf).length;
  const { text, tone } = headline();
  return (
    <>
      <h1 tabIndex={-1} class={tone}>
        {text}
      </h1>
      {list !== null && (
        <p class="quiet">
          {nodesText(list)}, {checks.toLocaleString()} {checks === 1 ? 'check' : 'checks'}
        </p>
      )}
      <BrokenReceivers />
      {list === null && isStale.value && <LastFailures />}
      <ProblemList problems={openProblems.value} />
      {expected.length > 0 && (
        <details class="expected">
          <summary>{expectedText(list!)}</summary>
          <ProblemList problems={expected} />
        </details>
      )}
      <section>
        <div class="title">
          <h2>Services</h2>
          <a href={href('services')}>All {services.value.length}</a>
        </div>
        <ServiceCards services={services.value} max={24} />
      </section>
      <section>
        <div class="title">
          <h2>Latest events</h2>
          <a href={href('events')}>All events</a>
        </div>
        <EventList events={recentEvents.value.filter(({ Kind }) => !registrations.test(Kind)).slice(0, 8)} />
      </section>
    </>
  );
}

function headline(): { text: string; tone: string } {
  const [worst] = openProblems.value;
  if (worst === undefined && isStale.value) return { text: 'The current state is unknown', tone: 'quiet' };
  if (problemList.value === null) return { text: 'Loading …', tone: 'quiet' };
  return { text: headlineOf(problemList.value), tone: toneOf(worst?.Severity ?? 'passing') };
}
