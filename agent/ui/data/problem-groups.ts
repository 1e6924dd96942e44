/** Joins the same failure on many nodes, so that an outage does not hide the other problems. */
import { groupBy } from './group-by.ts';
import type { Problem } from './problems.ts';
import { distinct, pairs } from './rows.ts';

export interface ProblemGroup {
  readonly key: string;
  readonly title: string;
  /** In the order of `findProblems`. */
  readonly problems: readonly Problem[];
}

/** Fewer equal problems are shown one by one. */
const groupMin = 4;
/** Longest time between two failed nodes of one outage. */
const pauseMsMax = 5 * 60_000;
const servicesMax = 8;

export function groupProblems(problems: readonly Problem[]): ProblemGroup[] {
  const groups = groupBy(
    problems,
    ({ check, status }) => `${status} ${check?.service ?? ''} ${check?.id ?? ''}`,
  );
  const outages = [...groups].flatMap(([key, equal]) =>
    splitOutages(equal).map((outage, at) => [`${key} ${at}`, outage] as const),
  );
  return outages.flatMap(([key, equal]) => {
    if (equal.length >= groupMin) {
      const { check } = equal[0]!;
      return [{ key, title: check?.name ?? 'No response', problems: equal }];
    }
    return equal.map((problem) => ({
      key: `${problem.node.name} ${problem.check?.id ?? ''}`,
      title: '',
      problems: [problem],
    }));
  });
}

/** A host that failed yesterday is not part of tonight's outage, and must not determine its age. `equal` is newest first. */
function splitOutages(equal: readonly Problem[]): Problem[][] {
  const outages: Problem[][] = [];
  for (const [at, problem] of equal.entries()) {
    const newer = equal[at - 1];
    const isApart =
      newer === undefined || (problem.check === undefined && newer.sinceMs - problem.sinceMs > pauseMsMax);
    if (isApart) outages.push([]);
    outages.at(-1)!.push(problem);
  }
  return outages;
}

/** The metadata that all nodes of a group share, which is often the cause, and the affected services. */
export function describeNodes(problems: readonly Problem[]): string[] {
  const shared = problems
    .map(({ node }) => pairs(node.meta))
    .reduce((all, own) => all.filter((pair) => own.includes(pair)));
  const services = distinct(
    problems.flatMap(({ node, check }) =>
      check?.service ? [check.service] : node.services.map(({ name }) => name),
    ),
  );
  const more = services.length > servicesMax ? ` and ${services.length - servicesMax} more` : '';
  return [
    ...(shared.length > 0 ? [`All have ${shared.join(', ')}`] : []),
    ...(services.length > 0 ? [`Services: ${services.slice(0, servicesMax).join(', ')}${more}`] : []),
  ];
}
