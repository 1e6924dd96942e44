/**
 * The parent of a late cron job or a stale target: the remote host or site that should deliver its result. Any
 * hosts are the parents of a stale target if they are all its agents, and have all failed or are in maintenance.
 */
import { isRemoteHost, isSite, type NodeRow } from '../../../../proto/schema/catalog.ts';
import { nodeFailures } from './declared.ts';
import { answeringHosts, checksOf, linksOf, serversLink, targetsOf } from './link.ts';
import { byStart, type CauseState, type Failure, onNode, type ParentKind, readNode } from './parent-kind.ts';

export const reporter: ParentKind = {
  parents(walk, { node, check }) {
    const { state } = walk;
    const isMissing = isOnlyLate(state, node) || state.catalog.check(node, check)?.status === 'stale';
    if (!isMissing) return [];
    const parent = reportingNodeOf(state, node) ?? onlyAgentOf(state, node);
    if (parent !== undefined)
      return nodeFailures(walk, readNode(walk, parent.name)!.name).length > 0 ? [onNode(parent.name)] : [];
    const agents = (state.targetAgents.get(node) ?? []).filter((name) => readNode(walk, name));
    return agents.every((name) => nodeFailures(walk, name).length > 0) ? agents.map(onNode) : [];
  },
  failuresOf: (walk, { node }) => nodeFailures(walk, node),
  children({ state }, { node, check }) {
    if (check !== '') return isUnchecked(state, { node, check }) ? checksOf(state, node) : [];
    const isOfSite = isSite(state.catalog.node(node));
    const reporters = [node, ...answeringHosts(state, node).map(({ name }) => name)];
    const jobs = reporters.flatMap((name) => jobsOf(state, name));
    return [
      ...jobs.flatMap((job) => checksOf(state, job, isOfSite)),
      ...targetsOf(state, [node]).flatMap((target) =>
        checksOf(state, target, hasOneRemoteHost(state, target)),
      ),
    ];
  },
  cutsOff: true,
};

/**
 * Returns the node that the reports of a cron job need: the remote host of its newest report, or else the
 * site in its metadata. A host becomes that node only with a report, and so only with the job's secret or a
 * token for the job.
 */
export function reportingNodeOf({ catalog, cronRuns }: CauseState, job: string): NodeRow | undefined {
  const run = cronRuns.get(job);
  if (run === undefined) return undefined;
  const host = catalog.node(run.remoteHost ?? '');
  if (isRemoteHost(host)) return host;
  const site = catalog.node(catalog.node(job)?.meta?.site ?? '');
  return isSite(site) ? site : undefined;
}

/** Whether this is a stale check of a target that has no running agent. */
export function isUnchecked({ catalog, targetAgents }: CauseState, { node, check }: Failure): boolean {
  return (
    catalog.node(node)?.appliedAs === 'targets' &&
    catalog.check(node, check)?.status === 'stale' &&
    (targetAgents.get(node) ?? []).every((agent) => catalog.node(agent)?.state !== 'alive')
  );
}

/**
 * Whether the message about the failed agents of a stale target stands for that target. So it does for a single
 * remote host, a site or the servers' link, whose targets are known to be cut off when it fails. For other hosts,
 * that shows only after their messages, when no agent has taken over.
 */
export function isCutOffWithAgents(state: CauseState, stale: Failure): boolean {
  const links = linksOf({ state }, stale);
  return links.length === 1 || links.includes(serversLink) || hasOneRemoteHost(state, stale.node);
}

function hasOneRemoteHost(state: CauseState, target: string): boolean {
  return state.targetAgents.get(target)?.length === 1 && onlyAgentOf(state, target) !== undefined;
}

/** Returns the check of a target that became stale first. */
export function firstStaleOf(state: CauseState, node: string): Failure | undefined {
  const stale = state.catalog
    .checksOf(node)
    .flatMap(({ id, status }) => (status === 'stale' ? { node, check: id } : []));
  return stale.sort(byStart(state, 'oldest'))[0];
}

/** Whether a cron job is critical only because a report is missing, and not because it has reported a failure. */
function isOnlyLate({ cronRuns }: CauseState, job: string): boolean {
  const results = cronRuns.get(job)?.past.map(({ result }) => result) ?? [];
  return results.at(-1) === 'late' && results.findLast((result) => result !== 'late') !== 'failed';
}

/**
 * Returns the remote host without a site that a target needs for its results, because the target has no other
 * agent, or all its agents have failed.
 */
function onlyAgentOf({ catalog, targetAgents }: CauseState, target: string): NodeRow | undefined {
  const hosts = targetAgents.get(target)?.map((agent) => catalog.node(agent)) ?? [];
  if (hosts.length > 1 && hosts.some((host) => host?.state !== 'failed')) return undefined;
  return hosts.find((host) => host?.remote?.site === '');
}

const jobsByState = new WeakMap<object, { index: number; jobs: Map<string | undefined, string[]> }>();

/** Returns the cron jobs that report through a remote host or a site. */
function jobsOf(state: CauseState, node: string): readonly string[] {
  if (jobsByState.get(state)?.index !== state.index) {
    const jobs = Map.groupBy([...state.cronRuns.keys()].sort(), (job) => reportingNodeOf(state, job)?.name);
    jobsByState.set(state, { index: state.index, jobs });
  }
  return jobsByState.get(state)!.jobs.get(node) ?? [];
}
