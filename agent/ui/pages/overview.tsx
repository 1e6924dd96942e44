/** What is wrong now, the worst first; then the services and the newest events. */
import { checksOf } from '../data/catalog.ts';
import { isStale, problems, recentEvents, services, useCatalog } from '../data/live.ts';
import { describeNodes, groupProblems, type ProblemGroup } from '../data/problem-groups.ts';
import type { Problem } from '../data/problems.ts';
import { EventList } from '../history/event-list.tsx';
import { useMore } from '../parts/more.tsx';
import { Output } from '../parts/output.tsx';
import { ServiceCards } from '../parts/service-cards.tsx';
import { Since } from '../parts/since.tsx';
import { Status, toneOf } from '../parts/status.tsx';
import { checkHref, href, nodeHref, serviceHref } from '../route.ts';
import { BrokenReceivers } from './notifications.tsx';

/** Of no interest during an outage. */
const registrations = /^(check\.(added|removed)|service\.|node\.evidence)/;

export function Overview() {
  const catalog = useCatalog()!;
  const open = problems.value.filter(({ expected }) => expected === undefined);
  const expected = problems.value.filter(({ expected: reason }) => reason !== undefined);
  const nodes = [...catalog.nodes.values()].filter(({ state }) => state !== 'left');
  const checks = nodes.flatMap(checksOf).length;
  return (
    <>
      <h1 tabIndex={-1} class={open.length === 0 ? 'good' : toneOf(open[0]!.status)}>
        {headline(open)}
      </h1>
      <p class="quiet">
        {checks.toLocaleString()} checks on {nodes.length.toLocaleString()} nodes
      </p>
      <BrokenReceivers />
      <Problems problems={open} />
      {expected.length > 0 && (
        <details class="expected">
          <summary>{expected.length} more, silenced or in maintenance</summary>
          <Problems problems={expected} />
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

function headline(open: readonly Problem[]): string {
  if (open.length > 0) return `${open.length} ${open.length === 1 ? 'problem' : 'problems'}`;
  if (isStale.value) return 'The current state is unknown';
  return problems.value.length === 0 ? 'Everything is passing' : 'No open problems';
}

function Problems({ problems }: { problems: readonly Problem[] }) {
  const { shown, more } = useMore(groupProblems(problems));
  return (
    <>
      <ol class="problems">
        {shown.map((group) =>
          group.problems.length === 1 ? (
            <ProblemItem key={group.key} problem={group.problems[0]!} />
          ) : (
            <GroupItem key={group.key} group={group} />
          ),
        )}
      </ol>
      {more}
    </>
  );
}

function ProblemItem({ problem: { node, check, status, sinceMs, output, expected } }: { problem: Problem }) {
  return (
    <li class={toneOf(status)}>
      <div class="what">
        <Status status={status} />
        <a class="name" href={check === undefined ? nodeHref(node.name) : checkHref(node.name, check.id)}>
          {check === undefined ? node.name : check.name}
        </a>
        <Since ms={sinceMs} />
      </div>
      {check !== undefined && (
        <div class="where">
          {check.service !== '' && (
            <>
              <a href={serviceHref(check.service)}>{check.service}</a> on{' '}
            </>
          )}
          <a href={nodeHref(node.name)}>{node.name}</a>
        </div>
      )}
      {expected !== undefined && <div class="where">{expected}</div>}
      <Output text={output} lines={3} />
    </li>
  );
}

/** The same failure on many nodes. */
function GroupItem({ group: { title, problems } }: { group: ProblemGroup }) {
  const newest = problems[0]!;
  const { shown, more } = useMore(problems.toSorted((a, b) => a.node.name.localeCompare(b.node.name)));
  return (
    <li class={toneOf(newest.status)}>
      <div class="what">
        <Status status={newest.status} />
        <span class="name">
          {title} on {problems.length} nodes
        </span>
        <Since ms={Math.min(...problems.map(({ sinceMs }) => sinceMs))} />
      </div>
      {describeNodes(problems).map((line) => (
        <div key={line} class="where">
          {line}
        </div>
      ))}
      {newest.check !== undefined && <Output text={newest.output} lines={3} />}
      <details>
        <summary>Show the nodes</summary>
        <ul class="names">
          {shown.map(({ node, check, sinceMs }) => (
            <li key={node.name}>
              <a href={check === undefined ? nodeHref(node.name) : checkHref(node.name, check.id)}>
                {node.name}
              </a>{' '}
              <Since ms={sinceMs} />
            </li>
          ))}
        </ul>
        {more}
      </details>
    </li>
  );
}
