/** Joins the same failure on many nodes, so that an outage does not hide the other problems. */

import type { ApiProblem } from '../../http/notify/problems-schemas.ts';
import type { Node } from './catalog.ts';
import { groupBy } from './group-by.ts';
import { distinct, pairs } from './rows.ts';

export interface ProblemGroup {
  readonly key: string;
  readonly title: string;
  /** Newest first. */
  readonly problems: readonly ApiProblem[];
}

/** Fewer equal problems are shown one by one. */
const groupMin = 4;
/** Longest time between two failed nodes of one outage. */
const pauseMsMax = 5 * 60_000;
const servicesMax = 8;

export function groupProblems(problems: readonly ApiProblem[]): ProblemGroup[] {
  const groups = groupBy(
    problems,
    // By name, because Nomad gives the check of each instance its own id.
    ({ ID, Kind, Status, ServiceName, CheckName }) =>
      Kind === 'check' || Kind === 'node' ? `${Status} ${ServiceName} ${CheckName}` : ID,
  );
  const outages = [...groups].flatMap(([key, equal]) =>
    splitOutages(equal).map((outage, at) => [`${key} ${at}`, outage] as const),
  );
  return outages.flatMap(([key, equal]) => {
    const nodes = new Set(equal.map((problem) => problem.Node)).size;
    if (nodes >= groupMin)
      return [{ key, title: `${equal[0]!.CheckName || 'No response'} on ${nodes} nodes`, problems: equal }];
    return equal.map((problem) => ({
      key: problem.ID,
      title: '',
      problems: [problem],
    }));
  });
}

/** A host that failed yesterday is not part of tonight's outage, and must not determine its age. `equal` is newest first. */
function splitOutages(equal: readonly ApiProblem[]): ApiProblem[][] {
  const outages: ApiProblem[][] = [];
  for (const [at, problem] of equal.entries()) {
    const newer = equal[at - 1];
    const isApart =
      newer === undefined ||
      (problem.Kind === 'node' && Date.parse(newer.Since) - Date.parse(problem.Since) > pauseMsMax);
    if (isApart) outages.push([]);
    outages.at(-1)!.push(problem);
  }
  return outages;
}

/** The metadata that all nodes of a group share, which is often the cause, and the affected services. */
export function describeNodes(
  problems: readonly ApiProblem[],
  nodes: ReadonlyMap<string, Pick<Node, 'meta' | 'services'>>,
): string[] {
  const shared = problems
    .map((problem) => pairs(nodes.get(problem.Node)?.meta ?? {}))
    .reduce((all, own) => all.filter((pair) => own.includes(pair)));
  const services = distinct(
    problems.flatMap((problem) =>
      problem.ServiceName
        ? [problem.ServiceName]
        : (nodes.get(problem.Node)?.services ?? []).map(({ name }) => name),
    ),
  );
  const more = services.length > servicesMax ? ` and ${services.length - servicesMax} more` : '';
  return [
    ...(shared.length > 0 ? [`All have ${shared.join(', ')}`] : []),
    ...(services.length > 0 ? [`Services: ${services.slice(0, servicesMax).join(', ')}${more}`] : []),
  ];
}
