/**
 * Builds the text for the `${context}` placeholder of notification templates. The text names the cause of the
 * problems, or what is still failing.
 */

import { factsOfCause } from '../../../proto/schema/check-cause-kinds.ts';
import { outputAgeMsMax } from '../../../proto/schema/constants.ts';
import type { ResultCause } from '../../../proto/schema/result-cause.ts';
import type { Problem, ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import { withoutMiddle } from '../../../proto/text/shorten.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { causeOf } from '../../../proto/wording/check-output.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { titleOf } from '../../../proto/wording/problem-title.ts';
import { shutdownText } from '../../../proto/wording/shutdown-text.ts';
import type { Catalog } from '../../state/catalog/catalog.ts';
import { nodeDependenciesKey } from '../../state/catalog/dependents.ts';
import { metaPair } from '../../state/catalog/lookups.ts';
import { stoppedParents } from '../../state/fsm/causes/declared.ts';
import { dependencyOnHost } from '../../state/fsm/causes/kubernetes.ts';
import { lastChangeWallMs } from '../../state/fsm/cluster/clock.ts';
import { type Acknowledgement, releaseKey } from '../../state/fsm/problems/acknowledgements.ts';
import { siteOf } from '../../state/fsm/site-members.ts';
import type { State } from '../../state/fsm/state.ts';
import { mayStateDurations } from '../../state/fsm/unconfirmed-stop.ts';
import { resultCauseOf } from '../../state/upgrade/result-causes.ts';
import type { Alert } from '../notification.ts';
import { alertNameOf, isAboutNode } from './message-text.ts';
import { nodeFactsOf, notesOf } from './node-facts.ts';

/** A failure in a notification, and the dependency (from `depends_on`) that may explain it. */
interface Dependent {
  readonly node: string;
  /** The name of the dependency, such as `node router-1`; '' if no dependency has failed. */
  readonly parent: string;
  /** Whether the failure belongs to an outage, and that dependency failed first and is still down. */
  readonly isCause: boolean;
}

interface Causes {
  readonly failures: readonly Dependent[];
  /** Metadata that the failing nodes have in common. */
  readonly meta: readonly string[];
}

/** A reminder mentions the age of the check output if the output is at least this old. */
const oldOutputMs = 30_000;
const lateJob: ReadonlyArray<ResultCause['kind'] | undefined> = ['job-not-run', 'job-not-finished'];
/**
 * A notification names the metadata that the failing nodes have in common only if at least this many nodes
 * are failing. Fewer nodes often have something in common by chance.
 */
const commonNodesMin = 3;
const commonShare = 0.8;
/** Number of Kubernetes clusters that one notification names. */
const clustersMax = 3;
const nameLengthMax = 100;
const notesMax = 3;
const heldTargetsMax = 30;
export const affectsPrefix = 'Affects: ';

/** Returns the lines that describe the cause of the problems; [] if nothing is known about the cause. */
export function causeLines({ failures, meta }: Causes): string[] {
  const causes = explainingParents(failures, ({ isCause }) => isCause);
  const awaited = explainingParents(failures, () => true);
  const lines: string[] = [];
  if (causes.length > 0) lines.push(`Cause: ${joinNames(causes)}`);
  else if (awaited.length > 0) lines.push(`Waited for ${joinNames(awaited)}, which was down too`);
  if (meta.length > 0) lines.push(`The nodes have in common: ${joinNames(meta)}`);
  return lines;
}

/**
 * Chooses the failed dependencies that a notification names as the cause, such as a database that the failing
 * checks depend on. Returns [] unless these dependencies together affect at least 80 % of the failing nodes,
 * for example 4 of 5.
 *
 * If several nodes fail, a dependency that affects only one node is ignored: one agent that restarts does not
 * explain why a check fails on six hosts.
 */
function explainingParents(
  failures: readonly Dependent[],
  counts: (failure: Dependent) => boolean,
): string[] {
  const nodeCount = new Set(failures.map(({ node }) => node)).size;
  const nodesByParent = new Map<string, Set<string>>();
  for (const { node, parent } of failures.filter((each) => each.parent !== '' && counts(each)))
    nodesByParent.getOrInsertComputed(parent, () => new Set()).add(node);
  const shared = [...nodesByParent].filter(([, nodes]) => nodes.size >= Math.min(2, nodeCount));
  const explained = new Set(shared.flatMap(([, nodes]) => [...nodes]));
  return explained.size >= commonShare * nodeCount ? shared.map(([parent]) => parent) : [];
}

/**
 * Says that these problems had ended before the receiver heard of them. It has their length even while the
 * servers' clock is in doubt, because a difference of two times does not depend on that clock.
 */
export function overText(problems: readonly Problem[]): string {
  const lastedMs = Math.max(
    ...problems.map(({ sinceWallMs, ended, healthyMs = 0 }) => ended!.atWallMs - sinceWallMs - healthyMs),
  );
  const length =
    lastedMs < 1_000
      ? ''
      : `, and lasted ${problems.length > 1 ? 'up to' : 'about'} ${durationText(lastedMs)}`;
  return `This was over before it could be notified${length}`;
}

/**
 * Says who has released one of these problems, which explains why a receiver hears of it again. It names only
 * the acknowledgements that concerned the receiver, because the others may be those of another customer.
 */
export function releaseLines(
  { acknowledgements }: Readonly<State>,
  problems: readonly Problem[],
  concerns: (ended: Pick<Acknowledgement, 'receiver'>, problem: Problem) => boolean,
): string[] {
  const lines = problems.flatMap((problem) => {
    const release = acknowledgements.get(releaseKey(problem.key));
    if (release === undefined || release.offset <= problem.severityOffset) return [];
    const names = release.ended?.filter((each) => concerns(each, problem)).map(({ by }) => by);
    if (names?.length === 0) return [];
    const whose = names?.some((by) => by !== release.by) ? ` by ${joinNames([...new Set(names)])}` : '';
    return `Acknowledgement${whose} released by ${release.by}`;
  });
  return [...new Set(lines)].slice(0, notesMax);
}

/** Returns the newest three different comments of these acknowledgements. */
export function commentLines(all: readonly Acknowledgement[]): string[] {
  const lines = all
    .toSorted((a, b) => b.offset - a.offset)
    .map(({ by, comment }) => `Comment by ${by}: ${comment}`);
  return [...new Set(lines)].slice(0, notesMax);
}

/** Names the newest three acknowledgements that stop only the routes of another receiver. */
export function limitedLines(all: readonly Acknowledgement[]): string[] {
  const lines = all.flatMap(({ by, receiver, comment }) =>
    receiver === undefined
      ? []
      : `Seen by ${by}, whose acknowledgement holds only for ${receiver}${comment ? `: ${comment}` : ''}`,
  );
  return lines.slice(-notesMax);
}

/** Returns up to three different notes of the checks. A note that not all of them have says whose it is. */
export function noteLines(catalog: Catalog, alerts: readonly Alert[]): string[] {
  const byNote = Map.groupBy(alerts, (alert) => notesOf(catalog, alert));
  const lines = [...byNote].flatMap(([note, own]) =>
    note === '' ? [] : `Note${byNote.size > 1 ? ` for ${subjectsText(catalog, own)}` : ''}: ${note}`,
  );
  return lines.slice(0, notesMax);
}

/**
 * Names up to five of the failures that a notification stands for, each in at most 100 characters. Targets come
 * first and have a higher limit, because no other message says that nobody checks them.
 */
export function heldBackLines(catalog: Catalog, subjects: readonly ProblemSubject[]): string[] {
  const isTarget = ({ node }: ProblemSubject) => catalog.node(node)?.appliedAs === 'targets';
  const nameOf = (subject: ProblemSubject) => {
    const { node, check, serviceName } = subject;
    if (check === '' && serviceName !== '')
      return node === '' ? serviceName : `service ${serviceName} on ${node}`;
    const { owner, part } = titleOf({ ...subject, ...nodeFactsOf(catalog, subject) }, '', '');
    return part === '' ? owner : `${part} on ${owner}`;
  };
  const names = [...new Set(subjects.map(nameOf))].sort();
  const targets = new Set(subjects.filter(isTarget).map(nameOf));
  const ordered = names.length <= 5 ? names : [...new Set([...[...targets].sort(), ...names])];
  const shown = ordered.map((name) => withoutMiddle(name, nameLengthMax));
  const shownMax = Math.min(Math.max(5, targets.size), heldTargetsMax);
  return shown.length === 0 ? [] : [`${affectsPrefix}${joinNames(shown, shownMax)}`];
}

/**
 * Says that failed hosts are Kubernetes nodes. The check reports their workloads minutes after the hosts, so
 * the first message usually cannot name them.
 */
export function kubernetesLines(
  state: Readonly<State>,
  alerts: readonly Alert[],
  namesWorkloads: boolean,
): string[] {
  const hosts = alerts.filter((alert) => isAboutNode(alert) && dependencyOnHost(state, alert.node));
  const advice = namesWorkloads ? '' : ' To list them after a few minutes, run: rollcall problems';
  return [...Map.groupBy(hosts, ({ node }) => siteOf(state, node))]
    .slice(0, clustersMax)
    .map(([site, own]) => {
      const [are, them] = own.length === 1 ? ['is a node', 'it'] : ['are nodes', 'them'];
      const cluster = site === '' ? 'a Kubernetes cluster' : `the Kubernetes cluster ${site}`;
      return (
        `${joinNames(own.map(({ node }) => node))} ${are} of ${cluster}. Workloads that fail with ${them} ` +
        `are not notified separately.${advice}`
      );
    });
}

const pausedLines = {
  deregistered: 'The check is not registered at the moment',
  pending: 'The check has no new result yet',
};

/**
 * Returns the additional context lines for a notification about a single problem. `wallMs` is in Unix
 * milliseconds. A customer who is told of a root must not read which services of others fail with it.
 */
export function problemLines(
  state: Readonly<State>,
  problem: Problem,
  wallMs: number,
  isReminder: boolean,
  namesServices: boolean,
): string[] {
  const { catalog, problems } = state;
  const lines = stoppedParents(state, problem).map(
    ([name, isUnconfirmed]) => `Depends on ${name}, which ${shutdownText(isUnconfirmed)}`,
  );
  if (problem.ended !== null) return lines;
  if (problem.paused === 'left')
    lines.push(`Its node ${shutdownText(state.absentNodes.get(problem.node)?.isUnconfirmed)}`);
  else if (problem.paused === 'pending' && problem.kind === 'node') lines.push('The site answers again');
  else if (problem.paused !== '') lines.push(pausedLines[problem.paused]);
  if (namesServices && problem.kind === 'check' && problem.service === '') {
    // Name the services that this node check takes down, because they get no notification of their own and
    // would not be mentioned anywhere else. A service that was down before has another cause.
    const names = [...new Set(catalog.servicesOf(problem.node).map(({ name }) => name))].filter((name) => {
      const service = problems.get('')?.get(name);
      return (
        service?.ended === null &&
        service.causes.includes(problem.key) &&
        service.severityOffset >= problem.severityOffset
      );
    });
    if (names.length > 0) lines.push(`Services that fail because of it: ${joinNames(names)}`);
  }
  // Without this line, the loss of the last instance reads like that of any other.
  const whole = problem.kind === 'check' ? problems.get('')?.get(problem.serviceName) : undefined;
  if (whole?.ended === null && whole.causes.includes(problem.key) && (whole.instances ?? 0) > 1)
    lines.push(causeOf(whole.output).replace(/\.$/, ''));
  // The output may be old, because an agent sends a new one only every 15 minutes. Without an agent, as for a
  // cron job, the output can have any age. The leader keeps the output of a target current. Only a reminder
  // says so, because the output of a first message is not older than the failure. A late job has no result.
  const hasAgent = catalog.node(problem.node)?.settings?.level !== undefined;
  const { nodeKind, isTie, isMainCheck } = nodeFactsOf(catalog, problem);
  const row = problem.paused === '' ? catalog.check(problem.node, problem.check) : undefined;
  const ageMs = wallMs - Math.max(lastChangeWallMs(state, row) || 0, problem.sinceWallMs);
  if (
    isReminder &&
    problem.kind === 'check' &&
    (nodeKind !== 'target' || isTie) &&
    !(nodeKind === 'job' && lateJob.includes(resultCauseOf(problem, { nodeKind })?.kind)) &&
    problem.output !== '' &&
    ageMs >= oldOutputMs &&
    (ageMs < outputAgeMsMax || !hasAgent) &&
    mayStateDurations(state, wallMs)
  ) {
    lines.push(`This result is up to ${durationText(ageMs)} old`);
  }
  // The title names only the service, which has other checks too.
  if (
    problem.service !== '' &&
    isMainCheck === false &&
    problem.output !== '' &&
    !factsOfCause(resultCauseOf(problem, { nodeKind })).isNetwork
  )
    lines.push(`Check: ${problem.checkName || problem.check}`);
  return lines;
}

/**
 * Returns the metadata, as `name=value`, that nearly all of the given nodes share and that few other nodes
 * have. Such metadata, for example a rack, may point to the cause.
 */
export function commonMeta(catalog: Catalog, nodes: ReadonlySet<string>): string[] {
  if (nodes.size < commonNodesMin) return [];
  const counts = new Map<string, { all: number; failing: number }>();
  for (const name of [...nodes].sort()) {
    for (const [key, value] of Object.entries(catalog.node(name)?.meta ?? {})) {
      if (value === '' || key === nodeDependenciesKey) continue;
      const pair = `${key}=${value}`;
      const all = catalog.lookups.nodeMeta.nodes(metaPair(key, value)).size;
      counts.set(pair, { all, failing: (counts.get(pair)?.failing ?? 0) + 1 });
    }
  }
  return [...counts]
    .filter(([, { all, failing }]) => failing >= commonShare * Math.max(all, nodes.size))
    .map(([pair]) => pair);
}

export function stillFailingText(catalog: Catalog, alerts: readonly Alert[]): string {
  return `Still failing: ${subjectsText(catalog, alerts)}`;
}

function subjectsText(catalog: Catalog, alerts: readonly Alert[]): string {
  return joinNames(alerts.map((alert) => alertNameOf({ ...alert, ...nodeFactsOf(catalog, alert) })));
}
