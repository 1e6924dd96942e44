/** Problems with their output, and who was notified. */

import { useState } from 'preact/hooks';
import type { ProblemGroup } from '../../../proto/schema/lists.ts';
import type { ApiProblem } from '../../http/notify/problems-schemas.ts';
import type { ApiProblemPage } from '../../http/ui/lists-schemas.ts';
import { outputOf } from '../../text/problems.ts';
import type { Params } from '../data/api.ts';
import { useProblems } from '../data/lists.ts';
import { checkHref, href, nodeHref, serviceHref } from '../route.ts';
import { listText } from '../text/names.ts';
import { Acknowledge, AcknowledgeGroup } from './acknowledge.tsx';
import { Output } from './output.tsx';
import { usePager } from './pager.tsx';
import { Since } from './since.tsx';
import { Status, toneOf } from './status.tsx';

export const problemsPerPage = 25;
const nodesPerPage = 100;

/** Shows a paged list of problems. `selection` holds the query parameters for `/v1/lists/problems`. */
export function ProblemList({ selection }: { selection: Params }) {
  const pager = usePager(problemsPerPage);
  const page = useProblems({ ...selection, grouped: true, ...pager.page });
  return (
    <>
      <ProblemEntries page={page} selection={selection} />
      {pager.buttons(page?.Matching)}
    </>
  );
}

export function ProblemEntries({ page, selection }: { page: ApiProblemPage | undefined; selection: Params }) {
  if (page === undefined || page.Rows.length === 0) return null;
  return (
    <ol class="problems">
      {page.Rows.map(({ Problem, Group }) =>
        Group === null ? (
          <ProblemItem key={Problem.ID} problem={Problem} />
        ) : (
          <GroupItem
            key={`${Group.Key} ${Problem.Expected}`}
            newest={Problem}
            group={Group}
            members={{ ...selection, expected: Problem.Expected, 'in-group': Group.Key, output: 0 }}
          />
        ),
      )}
    </ol>
  );
}

function hrefOf({ Kind, Node, ServiceName, CheckID }: ApiProblem): string {
  if (Kind === 'server') return href('cluster');
  if (Kind === 'service') return serviceHref(ServiceName);
  return Kind === 'node' ? nodeHref(Node) : checkHref(Node, CheckID);
}

function ProblemItem({ problem }: { problem: ApiProblem }) {
  const { Kind, Node, ServiceName, CheckID, CheckName } = problem;
  return (
    <li class={toneOf(problem.Severity)}>
      <div class="what">
        <Status status={problem.Status} />
        <a class="name" href={hrefOf(problem)}>
          {Kind === 'service' ? `Service ${ServiceName}` : CheckName || CheckID || Node}
        </a>
        <Since ms={Date.parse(problem.Since)} exceptSeconds={problem.HealthySeconds} />
      </div>
      {Kind !== 'node' && Node !== '' && (
        <div class="where">
          {ServiceName !== '' && (
            <>
              <a href={serviceHref(ServiceName)}>{ServiceName}</a> on{' '}
            </>
          )}
          <a href={nodeHref(Node)}>{Node}</a>
        </div>
      )}
      <Output text={outputOf(problem)} lines={3} />
      <Acknowledge problem={problem} />
    </li>
  );
}

/** Shows the same failure on many nodes as one entry. */
function GroupItem({ newest, group, members }: { newest: ApiProblem; group: ProblemGroup; members: Params }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <li class={toneOf(newest.Severity)}>
      <div class="what">
        <Status status={newest.Status} />
        <span class="name">
          {newest.CheckName || 'No response'} on {group.Nodes.toLocaleString()} nodes
        </span>
        <Since ms={Date.parse(group.Since)} />
      </div>
      {group.SharedMeta.length > 0 && <div class="where">All have {group.SharedMeta.join(', ')}</div>}
      {group.ServiceCount > 0 && (
        <div class="where">Services: {listText(group.Services, group.ServiceCount)}</div>
      )}
      {newest.Kind === 'check' && <Output text={outputOf(newest)} lines={3} />}
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>Show the nodes</summary>
        {isOpen && <GroupNodes members={members} />}
      </details>
      <AcknowledgeGroup newest={newest} group={group} members={members} />
    </li>
  );
}

function GroupNodes({ members }: { members: Params }) {
  const pager = usePager(nodesPerPage);
  const page = useProblems({ ...members, ...pager.page });
  return (
    <>
      <ul class="names">
        {page?.Rows.map(({ Problem }) => (
          <li key={Problem.ID}>
            <a href={hrefOf(Problem)}>{Problem.Node}</a>{' '}
            <Since ms={Date.parse(Problem.Since)} exceptSeconds={Problem.HealthySeconds} />
          </li>
        ))}
      </ul>
      {pager.buttons(page?.Matching)}
    </>
  );
}
