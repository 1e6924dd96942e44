/**
 * Builds one page of the list of problems. The same failure on many nodes can be shown as one entry, so that an outage
 * does not hide the other problems.
 */
import { compileSearch } from '../../proto/filter/word-search.ts';
import {
  countProblems,
  isExpectedProblem,
  notificationsJson,
  notifiedText,
} from '../../proto/problem-summary.ts';
import type { ProblemPage, ProblemQuery } from '../../proto/rpc.ts';
import type { ProblemGroup } from '../../proto/schema/lists.ts';
import type { NodeKind } from '../../proto/schema/node-kind.ts';
import type { ListedProblem, ProblemList } from '../../proto/schema/rpc/problems.ts';
import { filterSliced, forEachSliced, mapSliced, sortSliced } from '../../proto/slices/lists.ts';
import type { Work } from '../../proto/slices/scheduler.ts';
import { isoTime } from '../../proto/text/iso-time.ts';
import { pairs } from './hosts.ts';
import { byName, cutText } from './page.ts';

/** The metadata of a node and the names of its services, as far as the token may read them. */
export type NodeLookup = (node: string) => {
  readonly kind: NodeKind;
  readonly meta: Readonly<Record<string, string>> | null;
  readonly services: readonly string[];
};

interface Entry {
  /** Key of the group of equal problems; '' if the entry is a single problem. */
  readonly key: string;
  /** The problems in this entry, newest first. */
  readonly problems: readonly ListedProblem[];
}

/** Minimum number of nodes with the same problem for it to be shown as a group. */
const groupMin = 4;
/** Maximum time between two node failures for them to be shown in the same group. */
const pauseMsMax = 5 * 60_000;
const servicesMax = 8;
const notificationsMax = 3;

/** Returns one page of the problems, with the counts of all problems. Throws BAD_REQUEST for an invalid search. */
export function* problemPage(list: ProblemList, nodeOf: NodeLookup, query: ProblemQuery): Work<ProblemPage> {
  const { problems, nodes, services } = list;
  const idsByKey = new Map<string, string>();
  yield* forEachSliced(problems, ({ key, id }) => idsByKey.set(key, id));
  const causesOf = ({ causes }: ListedProblem) => causes.flatMap((key) => idsByKey.get(key) ?? []);
  const counted = yield* mapSliced(problems, (problem) => ({
    ID: problem.id,
    Kind: problem.kind,
    Severity: problem.severity,
    Causes: causesOf(problem),
    Expected: isExpectedProblem(problem),
  }));
  const counts = countProblems({
    Problems: counted,
    Nodes: { Alive: nodes.alive, Expected: nodes.expected },
    Services: services.map(({ healthy, expected }) => ({ Healthy: healthy, Expected: expected })),
  });
  yield;
  const all = yield* entriesOf(problems, query);
  const entries: ProblemPage['entries'][number][] = [];
  for (const entry of all.slice(query.offset, query.offset + query.limit)) {
    const newest = entry.problems[0]!;
    entries.push({
      problem: { ...newest, output: cutText(newest.output, query.outputMax), causes: causesOf(newest) },
      nodeKind: nodeOf(newest.node).kind,
      group: entry.key === '' ? null : yield* describeGroup(entry, nodeOf),
    });
  }
  return { counts, matching: all.length, entries };
}

function* entriesOf(problems: readonly ListedProblem[], query: ProblemQuery): Work<Entry[]> {
  const { expected, text, grouped, inGroup } = query;
  const hasWords = compileSearch(text);
  let entries: Entry[] = [];
  for (const isExpected of expected === null ? [false, true] : [expected]) {
    const found = yield* filterSliced(
      problems,
      (each) =>
        isExpectedProblem(each) === isExpected &&
        hasWords([
          each.id,
          each.status,
          each.node,
          each.serviceName,
          each.check,
          each.checkName,
          each.output,
        ]),
    );
    entries = entries.concat(grouped || inGroup !== '' ? yield* group(found) : found.map(single));
  }
  if (inGroup === '') return entries;
  const members = entries.find(({ key }) => key === inGroup)?.problems ?? [];
  return (yield* sortSliced(members, (a, b) => byName(a.node, b.node))).map(single);
}

function single(problem: ListedProblem): Entry {
  return { key: '', problems: [problem] };
}

function* group(problems: readonly ListedProblem[]): Work<Entry[]> {
  const equal = new Map<string, ListedProblem[][]>();
  yield* forEachSliced(problems, (problem) => {
    const { id, kind, status, serviceName, checkName } = problem;
    // Group checks by name instead of id, because Nomad gives the check of each instance its own id.
    const key = kind === 'check' || kind === 'node' ? JSON.stringify([status, serviceName, checkName]) : id;
    const outages = equal.get(key) ?? [];
    equal.set(key, outages);
    const newer = outages.at(-1)?.at(-1);
    // Start a new group if this node failed long before the others. A host that failed yesterday is not part of
    // tonight's outage, and must not make that outage look a day old.
    if (newer === undefined || (kind === 'node' && newer.sinceWallMs - problem.sinceWallMs > pauseMsMax))
      outages.push([]);
    outages.at(-1)!.push(problem);
  });
  const entries: Entry[] = [];
  yield* forEachSliced(equal, ([key, outages]) => {
    for (const [at, outage] of outages.entries()) {
      if (countNodes(outage) >= groupMin)
        entries.push({ key: `${key}${outages.length - at}`, problems: outage });
      else for (const problem of outage) entries.push(single(problem));
    }
  });
  // Sort larger groups first within each severity, so that a large outage stays on the first page however many small
  // failures follow it.
  return yield* sortSliced(
    entries,
    ({ problems: a }, { problems: b }) => a[0]!.severity.localeCompare(b[0]!.severity) || b.length - a.length,
  );
}

function countNodes(problems: readonly ListedProblem[]): number {
  return new Set(problems.map(({ node }) => node)).size;
}

function* describeGroup({ key, problems }: Entry, nodeOf: NodeLookup): Work<ProblemGroup> {
  // Find the metadata that all nodes of the group share, because it often points to the cause.
  let shared = pairs(nodeOf(problems[0]!.node).meta);
  const services = new Set<string>();
  const notifications = new Map<string, number>();
  let unacknowledged = 0;
  yield* forEachSliced(problems, (problem) => {
    const node = nodeOf(problem.node);
    shared = shared.filter((pair) => pairs(node.meta).includes(pair));
    for (const name of problem.serviceName === '' ? node.services : [problem.serviceName]) services.add(name);
    const text = notifiedText(notificationsJson(problem));
    notifications.set(text, (notifications.get(text) ?? 0) + 1);
    if (problem.acknowledgedBy === '') unacknowledged += 1;
  });
  return {
    Key: key,
    Count: problems.length,
    Nodes: countNodes(problems),
    Since: isoTime(problems.at(-1)!.sinceWallMs),
    SharedMeta: shared,
    Services: (yield* sortSliced([...services], byName)).slice(0, servicesMax),
    ServiceCount: services.size,
    Notifications: [...notifications]
      .sort(([, a], [, b]) => b - a)
      .slice(0, notificationsMax)
      .map(([Text, Count]) => ({ Text, Count })),
    Unacknowledged: unacknowledged,
  };
}
