/**
 * Builds one page of the list of problems. The same failure on many nodes can be shown as one entry, so that
 * an outage does not hide the other problems.
 */
import { compileSearch } from '../../../proto/filter/word-search.ts';
import type { ProblemPage, ProblemQuery } from '../../../proto/rpc/rpc.ts';
import { filterSliced, forEachSliced, mapSliced, sortSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { ProblemGroup } from '../../../proto/schema/lists.ts';
import type { NodeKind } from '../../../proto/schema/node-kind.ts';
import type { ListedProblem, ProblemList } from '../../../proto/schema/rpc/problems.ts';
import { isoTime } from '../../../proto/time/iso-time.ts';
import type { ShownAcknowledgement } from '../../../proto/wording/acknowledgements.ts';
import {
  type CountedProblem,
  combineProblems,
  countProblems,
  notificationsJson,
  receiversText,
} from '../../../proto/wording/problem-summary.ts';
import { pairs } from './hosts.ts';
import { byName, cutText } from './page.ts';

/** The metadata of a node and the names of its services, as far as the token may read them. */
export type NodeLookup = (node: string) => {
  readonly kind: NodeKind;
  readonly meta: Readonly<Record<string, string>> | null;
  readonly services: readonly string[];
};

type Counted = CountedProblem & { readonly listed: ListedProblem };

interface Entry {
  /** The problem to show. For the same failure on many nodes it is the newest one. */
  readonly problem: ListedProblem;
  /** The checks of a service, or the services that fail because of this entry. */
  readonly related: readonly ListedProblem[];
  /** Key of the group; '' if the entry is no group. */
  readonly key: string;
  /**
   * The problems in the group, newest first: the same failure on many nodes, or the many checks of a service.
   */
  readonly members: readonly ListedProblem[];
}

/** Minimum number of nodes with the same problem for it to be shown as a group. */
const groupMin = 4;
/**
 * The same minimum for targets and cron jobs. Their checks share names such as "home" even if they fail for
 * unrelated reasons, and a group shows only one reason.
 */
const unrelatedGroupMin = 10;
/** Maximum time between two node failures for them to be shown in the same group. */
const pauseMsMax = 5 * 60_000;
const servicesMax = 8;
const firstNodesMax = 5;
const acknowledgementsMax = 20;
const notificationsMax = 3;

/**
 * Returns one page of the problems, with the counts of all problems. Throws BAD_REQUEST for an invalid
 * search.
 */
export function* problemPage(list: ProblemList, nodeOf: NodeLookup, query: ProblemQuery): Work<ProblemPage> {
  const { problems, nodes, services } = list;
  const idsByKey = new Map<string, string>();
  yield* forEachSliced(problems, ({ key, id }) => idsByKey.set(key, id));
  const causesOf = ({ causes }: ListedProblem) => causes.flatMap((key) => idsByKey.get(key) ?? []);
  const counted = yield* mapSliced(problems, (problem) => ({
    ID: problem.id,
    Kind: problem.kind,
    Node: problem.node,
    Severity: problem.severity,
    ServiceName: problem.serviceName,
    Causes: causesOf(problem),
    listed: problem,
    Expected: problem.isExpected,
    Passing: problem.isPassing,
    Withheld: problem.withheld && { Reason: problem.withheld.reason },
  }));
  const counts = countProblems({
    Problems: counted,
    Nodes: { Alive: nodes.alive, Expected: nodes.expected },
    Services: services.map(({ healthy, expected }) => ({ Healthy: healthy, Expected: expected })),
  });
  yield;
  const all = yield* entriesOf(counted, nodeOf, query);
  const shown = (problem: ListedProblem) => ({
    ...problem,
    output: cutText(problem.output, query.outputMax),
    causes: causesOf(problem),
  });
  const entries: ProblemPage['entries'][number][] = [];
  for (const entry of all.slice(query.offset, query.offset + query.limit)) {
    // The group lists the checks of a large service, so the newest one is enough as an example.
    const relatedMax = entry.problem.kind === 'service' && entry.key !== '' ? 1 : servicesMax;
    entries.push({
      problem: shown(entry.problem),
      nodeKind: nodeOf(entry.problem.node).kind,
      group: entry.key === '' ? null : yield* describeGroup(entry, nodeOf),
      related: entry.related.slice(0, relatedMax).map(shown),
      relatedCount: entry.related.length,
    });
  }
  return { counts, matching: all.length, entries };
}

function* entriesOf(problems: readonly Counted[], nodeOf: NodeLookup, query: ProblemQuery): Work<Entry[]> {
  const { expected, text, grouped, inGroup } = query;
  const hasWords = compileSearch(text);
  let entries: Entry[] = [];
  for (const isExpected of expected === null ? [false, true] : [expected]) {
    const found = yield* filterSliced(
      problems,
      ({ Expected, listed: each }) =>
        Expected === isExpected &&
        hasWords([
          each.id,
          each.status,
          each.node,
          each.nodeTitle ?? '',
          each.serviceName,
          each.check,
          each.checkName,
          each.output,
        ]),
    );
    entries = entries.concat(
      grouped || inGroup !== '' ? yield* group(found, nodeOf) : found.map(({ listed }) => single(listed)),
    );
  }
  if (inGroup === '') return entries;
  const members = entries.find(({ key }) => key === inGroup)?.members ?? [];
  return (yield* sortSliced(members, (a, b) => byName(a.nodeTitle ?? a.node, b.nodeTitle ?? b.node))).map(
    single,
  );
}

function single(problem: ListedProblem): Entry {
  return { problem, related: [], key: '', members: [] };
}

function* group(problems: readonly Counted[], nodeOf: NodeLookup): Work<Entry[]> {
  const equal = new Map<string, Entry[][]>();
  yield* forEachSliced(combineProblems(problems), (combined) => {
    const problem = combined.problem.listed;
    const { id, kind, node, status, serviceName, checkName } = problem;
    const related = combined.related.map(({ listed }) => listed);
    // The card of a site lists its hosts before its devices and jobs.
    if (kind === 'node') related.sort((a, b) => Number(b.kind === 'node') - Number(a.kind === 'node'));
    const isLargeService = kind === 'service' && related.length >= groupMin;
    const entry = { ...single(problem), related, ...(isLargeService ? { key: id, members: related } : {}) };
    // Group checks by name instead of id, because Nomad gives the check of each instance its own id.
    const key =
      kind === 'check' || kind === 'node'
        ? JSON.stringify([status, serviceName, checkName, nodeOf(node).kind])
        : id;
    const outages = equal.getOrInsert(key, []);
    const newer = outages.at(-1)?.at(-1)?.problem;
    // Start a new group if this node failed long before the others. A host that failed yesterday is not part
    // of tonight's outage, and must not make that outage look a day old.
    if (newer === undefined || (kind === 'node' && newer.sinceWallMs - problem.sinceWallMs > pauseMsMax))
      outages.push([]);
    outages.at(-1)!.push(entry);
  });
  const entries: Entry[] = [];
  yield* forEachSliced(equal, ([key, outages]) => {
    for (const [at, outage] of outages.entries()) {
      const members = outage.map(({ problem }) => problem);
      const { kind, node } = members[0]!;
      const mayBeUnrelated = kind === 'check' && nodeOf(node).kind !== 'host';
      if (countNodes(members) < (mayBeUnrelated ? unrelatedGroupMin : groupMin)) {
        for (const entry of outage) entries.push(entry);
        continue;
      }
      const related = [...new Set(outage.flatMap((entry) => entry.related))];
      entries.push({ problem: members[0]!, related, key: `${key}${outages.length - at}`, members });
    }
  });
  // Sort larger groups first within each severity, so that a large outage stays on the first page however
  // many small failures follow it.
  return yield* sortSliced(
    entries,
    (a, b) => a.problem.severity.localeCompare(b.problem.severity) || b.members.length - a.members.length,
  );
}

function countNodes(problems: readonly ListedProblem[]): number {
  return new Set(problems.map(({ node }) => node)).size;
}

function* describeGroup({ key, members: problems }: Entry, nodeOf: NodeLookup): Work<ProblemGroup> {
  // Find the metadata that all nodes of the group share, because it often points to the cause.
  let shared = pairs(nodeOf(problems[0]!.node).meta);
  const services = new Set<string>();
  const notifications = new Map<string, number>();
  const given = new Map<string, ShownAcknowledgement & { Count: number }>();
  let unacknowledged = 0;
  yield* forEachSliced(problems, (problem) => {
    const node = nodeOf(problem.node);
    shared = shared.filter((pair) => pairs(node.meta).includes(pair));
    for (const name of problem.serviceName === '' ? node.services : [problem.serviceName]) services.add(name);
    const json = notificationsJson(problem);
    for (const each of json.Acknowledgements ?? [])
      given.getOrInsert(JSON.stringify(each), { ...each, Count: 0 }).Count += 1;
    const text = receiversText(json);
    notifications.set(text, (notifications.get(text) ?? 0) + 1);
    if (problem.acknowledgedBy === '') unacknowledged += 1;
  });
  const shown = new Map(problems.map(({ node, nodeTitle }) => [node, nodeTitle ?? node]));
  const nodes = yield* sortSliced([...shown.values()], byName);
  return {
    Key: key,
    Count: problems.length,
    Nodes: nodes.length,
    FirstNodes: nodes.slice(0, firstNodesMax),
    Since: isoTime(problems.at(-1)!.sinceWallMs),
    ...(problems.at(-1)!.isSinceEstimated && { SinceEstimated: true }),
    SharedMeta: shared,
    Services: (yield* sortSliced([...services], byName)).slice(0, servicesMax),
    ServiceCount: services.size,
    Notifications: [...notifications]
      .sort(([, a], [, b]) => b - a)
      .slice(0, notificationsMax)
      .map(([Text, Count]) => ({ Text, Count })),
    Unacknowledged: unacknowledged,
    ...(given.size > 0 && {
      Acknowledgements: [...given.values()].sort((a, b) => b.Count - a.Count).slice(0, acknowledgementsMax),
    }),
  };
}
