/** Problems with their output, and who was notified. */

import { useState } from 'preact/hooks';
import type { ApiProblemPage } from '../../../proto/schema/api/lists.ts';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import { deliveryCheckId } from '../../../proto/schema/constants.ts';
import { ownerOf, partOf } from '../../../proto/wording/problem-sentence.ts';
import { countText, kindCount, outputBelowTitle, outputOf } from '../../api/text/problems.ts';
import { kindTitles } from '../../api/text/report.ts';
import type { Params } from '../data/api.ts';
import { useProblems } from '../data/lists.ts';
import { checkHref, href, nodeHref, serviceHref } from '../route.ts';
import { Linked } from '../status-page/linked.tsx';
import { checkNameOf, listText, serviceTitle } from '../text/names.ts';
import { Acknowledge, AcknowledgeGroup } from './acknowledge.tsx';
import { Output } from './output.tsx';
import { usePager } from './pager.tsx';
import { Since } from './since.tsx';
import { Status, toneOf } from './status.tsx';

type Row = ApiProblemPage['Rows'][number];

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
      {page.Rows.map((row) => (
        <Card
          key={`${row.Group?.Key ?? row.Problem.ID} ${row.Problem.Expected}`}
          row={row}
          selection={selection}
        />
      ))}
    </ol>
  );
}

function hrefOf({ Kind, Node, ServiceName, CheckID }: ApiProblem): string {
  if (Kind === 'server') return href(CheckID === deliveryCheckId ? 'notifications' : 'cluster');
  if (Kind === 'service') return serviceHref(ServiceName);
  return Kind === 'node' ? nodeHref(Node) : checkHref(Node, CheckID);
}

/** Shows one problem with its related problems, or the same failure on many nodes. */
function Card({ row, selection }: { row: Row; selection: Params }) {
  const { Problem: problem, NodeKind, Group: group, Related, RelatedCount } = row;
  const [isOpen, setOpen] = useState(false);
  const isService = problem.Kind === 'service';
  const notes = (isService ? Related[0] : problem)?.Notes;
  const passes = problem.Passing && group === null;
  // A service that flaps says nothing about a host on which it runs.
  const flapping = [...(group === null ? [] : [problem]), ...(problem.Kind === 'node' ? [] : Related)];
  const members = { ...selection, expected: problem.Expected, 'in-group': group?.Key, output: 0 };
  return (
    <li class={problem.Expected ? 'is-expected' : toneOf(passes ? 'warning' : problem.Severity)}>
      <div class="what">
        <Status
          status={passes ? 'warning' : problem.Status}
          short={group === null && problem.Title !== undefined}
        />
        <Title row={row} />
        {flapping.some(({ Flapping }) => Flapping) && <span class="badge">flapping</span>}
        {group === null || isService ? (
          <ProblemSince {...problem} />
        ) : (
          <Since ms={Date.parse(group.Since)} isEstimated={group.SinceEstimated} />
        )}
      </div>
      {(group === null || problem.Kind !== 'node') && <Output text={cardOutput(row)} lines={3} />}
      {group === null && notes && (
        <div>
          Note: <Linked text={notes} />
        </div>
      )}
      {Related.length > 0 && (
        <ul class="related">
          {Related.map((each) => (
            <RelatedItem key={each.ID} problem={each} isAlone={RelatedCount === 1} root={problem} />
          ))}
          {!isService && RelatedCount > Related.length && (
            <li>
              {Related[0]!.Kind === 'service' ? (
                <a href={href('services')}>{countText(RelatedCount - Related.length, 'more service')}</a>
              ) : (
                <a href={href(Related[0]!.Kind === 'check' ? 'checks' : 'nodes')}>
                  {RelatedCount - Related.length} more
                </a>
              )}
            </li>
          )}
        </ul>
      )}
      {group === null ? (
        <Acknowledge problem={problem} related={Related} />
      ) : (
        <>
          {group.SharedMeta.length > 0 && <div class="where">All have {group.SharedMeta.join(', ')}</div>}
          {problem.ServiceName === '' && group.ServiceCount > RelatedCount && (
            <div class="where">
              Services there: {listText(group.Services.map(serviceTitle), group.ServiceCount)}
            </div>
          )}
          <details onToggle={(event) => setOpen(event.currentTarget.open)}>
            <summary>
              {isService && `Checks fail on ${kindCount(group.Nodes, NodeKind)}: `}
              {listText(group.FirstNodes, group.Nodes)}
            </summary>
            {isOpen && <GroupNodes members={members} />}
          </details>
          <AcknowledgeGroup
            newest={isService ? Related[0]! : problem}
            group={group}
            members={members}
            services={isService ? [problem] : Related}
          />
        </>
      )}
    </li>
  );
}

/** Names the host, target, cron job or service first, and then what fails there. */
function Title({ row: { Problem: problem, NodeKind, Group: group } }: { row: Row }) {
  const { Kind, Node, ServiceName, CheckID, CheckName } = problem;
  const names = { node: Node, serviceName: ServiceName, checkName: CheckName || CheckID };
  if (group !== null && Kind !== 'service') {
    return (
      <>
        <span class="name">{kindCount(group.Nodes, NodeKind)}</span> {NodeKind !== 'job' && partOf(names)}{' '}
        <span class="badge">{countText(group.Count, 'problem')}</span>
      </>
    );
  }
  if (problem.Title !== undefined) {
    return (
      <a class="name" href={hrefOf(problem)}>
        {problem.Title}
        {Kind === 'check' && ServiceName && !problem.Title.includes(CheckName) && ` (check “${CheckName}”)`}
      </a>
    );
  }
  const hasCheck = Kind === 'check' || Kind === 'server';
  // The only check of a cron job is named "Cron job", so the kind would repeat its name.
  const showsKind = !hasCheck || NodeKind === 'target';
  return (
    <>
      <a class="name" href={Node === '' ? hrefOf(problem) : nodeHref(Node)}>
        {problem.NodeTitle ?? (ownerOf(names) || 'Servers')}
      </a>
      {showsKind && (
        <span class="where">{Kind === 'service' ? 'service' : kindTitles[NodeKind].toLowerCase()}</span>
      )}
      {hasCheck && <a href={hrefOf(problem)}>{partOf(names)}</a>}
    </>
  );
}

/**
 * Returns the output of a card. A card for many nodes shows the output of only one of them, so it names that
 * node. The output of a service loses the lines that name the checks listed below it.
 */
function cardOutput({ Problem: problem, Related, Group: group }: Row): string {
  if (problem.Kind !== 'service') {
    const output = group === null ? outputBelowTitle(problem) : outputOf(problem);
    return group === null || output === '' ? output : `${problem.NodeTitle ?? problem.Node}: ${output}`;
  }
  const [summary, ...causes] = outputOf(problem)
    .replace(/^The node /gm, 'The host ')
    .split('\n');
  if (group !== null) return summary!;
  const isListed = (line: string) =>
    Related.some(({ CheckName, CheckID, Node }) => line.includes(`"${CheckName || CheckID}" on ${Node} `));
  return [summary, ...causes.filter((line) => !isListed(line))].join('\n');
}

/**
 * Shows a check that makes the card's service fail, a failing service that the card's host or check affects,
 * or a check or node that the card's problem has made fail.
 */
function RelatedItem({
  problem,
  isAlone,
  root,
}: {
  problem: ApiProblem;
  isAlone: boolean;
  root: ApiProblem;
}) {
  const { Kind, Node, ServiceName } = problem;
  const status = problem.Passing ? 'warning' : problem.Status;
  if (Kind === 'service') {
    return (
      <li>
        <Status status={status} short />
        Service <a href={hrefOf(problem)}>{ServiceName}</a> is affected
        {isAlone && <Output text={outputOf(problem).split('\n')[0]!} lines={3} />}
      </li>
    );
  }
  // The card already names the cause, so what fails behind it needs no output, which may be old.
  const old = root.Kind === 'node' && root.Node === Node && `${checkNameOf(problem)} was ${status}`;
  if (Kind === 'node' || old || (problem.Causes.length > 0 && problem.Title !== undefined)) {
    return (
      <li>
        <Status status={status} short />
        <a href={hrefOf(problem)}>{old || (problem.Title ?? Node)}</a>
      </li>
    );
  }
  return (
    <li>
      <Status status={status} short={status === 'critical'} />{' '}
      <a href={hrefOf(problem)}>{checkNameOf(problem)}</a> on{' '}
      <a href={nodeHref(Node)}>{problem.NodeTitle ?? Node}</a>
      <Output text={outputOf(problem)} lines={3} />
    </li>
  );
}

function GroupNodes({ members }: { members: Params }) {
  const pager = usePager(nodesPerPage);
  const page = useProblems({ ...members, ...pager.page });
  const ofNode = Map.groupBy(page?.Rows ?? [], ({ Problem }) => Problem.Node);
  // A host can fail with several instances of a service, or with several checks of one instance.
  const nameOf = (problem: ApiProblem) =>
    (problem.NodeTitle ?? problem.Node) +
    (ofNode.get(problem.Node)!.length > 1 ? `: ${checkNameOf(problem)}` : '');
  return (
    <>
      <ul class="names">
        {page?.Rows.map(({ Problem }) => (
          <li key={Problem.ID}>
            <a href={hrefOf(Problem)}>{nameOf(Problem)}</a> <ProblemSince {...Problem} />
          </li>
        ))}
      </ul>
      {pager.buttons(page?.Matching)}
    </>
  );
}

/** Shows for how long a problem has had its severity. */
function ProblemSince({ Since: since, SinceEstimated, CriticalSince, HealthySeconds, Passing }: ApiProblem) {
  if (Passing) return null;
  return (
    <Since
      ms={Date.parse(CriticalSince ?? since)}
      exceptSeconds={CriticalSince ? 0 : HealthySeconds}
      isEstimated={SinceEstimated}
    />
  );
}
