/** Problems with their output, and who was notified. */

import type { ApiProblem } from '../../http/notify/problems-schemas.ts';
import { useCatalog } from '../data/live.ts';
import { describeNodes, groupProblems, type ProblemGroup } from '../data/problem-groups.ts';
import { checkHref, href, nodeHref, serviceHref } from '../route.ts';
import { outputOf } from '../text/problems.ts';
import { Acknowledge } from './acknowledge.tsx';
import { useMore } from './more.tsx';
import { Output } from './output.tsx';
import { Since } from './since.tsx';
import { Status, toneOf } from './status.tsx';

export function ProblemList({ problems }: { problems: readonly ApiProblem[] }) {
  const { shown, more } = useMore(groupProblems(problems));
  if (problems.length === 0) return null;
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
        <Since ms={Date.parse(problem.Since)} />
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
      <Acknowledge problems={[problem]} />
    </li>
  );
}

/** The same failure on many nodes. */
function GroupItem({ group: { title, problems } }: { group: ProblemGroup }) {
  const newest = problems[0]!;
  const { nodes } = useCatalog()!;
  const { shown, more } = useMore(problems.toSorted((a, b) => a.Node.localeCompare(b.Node)));
  return (
    <li class={toneOf(newest.Severity)}>
      <div class="what">
        <Status status={newest.Status} />
        <span class="name">{title}</span>
        <Since ms={Date.parse(problems.at(-1)!.Since)} />
      </div>
      {describeNodes(problems, nodes).map((line) => (
        <div key={line} class="where">
          {line}
        </div>
      ))}
      {newest.Kind === 'check' && <Output text={outputOf(newest)} lines={3} />}
      <details>
        <summary>Show the nodes</summary>
        <ul class="names">
          {shown.map((problem) => (
            <li key={problem.ID}>
              <a href={hrefOf(problem)}>{problem.Node}</a> <Since ms={Date.parse(problem.Since)} />
            </li>
          ))}
        </ul>
        {more}
      </details>
      <Acknowledge problems={problems} />
    </li>
  );
}
