/**
 * Finds the link that explains a failure without any `depends_on`: the site of a remote host, or the link of
 * the servers.
 */
import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { isRemoteHost, isSite, type NodeRow } from '../../../../proto/schema/catalog.ts';
import { isShutDown, type MemberState } from '../site-members.ts';
import type { Inputs } from './change-feed.ts';

/** What these rules read of the tables of sites, targets and cron jobs. */
export interface LinkState extends MemberState {
  readonly siteFailures: ReadonlyMap<string, { readonly returns: object | null }>;
  readonly remoteOutage: { readonly isOpen: boolean } | null;
  readonly cronRuns: ReadonlyMap<string, JobRun>;
}

interface JobRun {
  readonly remoteHost?: string | undefined;
  readonly past: ReadonlyArray<{ readonly result: string }>;
}

/**
 * Returns the node that the reports of a cron job need: the remote host of its newest report, or else the
 * site in its metadata. A host becomes that node only with a report, and so only with the job's secret or a
 * token for the job.
 */
export function reportingNodeOf(
  { catalog, cronRuns }: Readonly<LinkState>,
  job: string,
): NodeRow | undefined {
  const run = cronRuns.get(job);
  if (run === undefined) return undefined;
  const host = catalog.node(run.remoteHost ?? '');
  if (isRemoteHost(host)) return host;
  const site = catalog.node(catalog.node(job)?.meta?.site ?? '');
  return isSite(site) ? site : undefined;
}

/**
 * Whether a cron job is critical only because a report is missing, and not because it has reported a failure.
 */
export function isOnlyLate({ cronRuns }: Readonly<LinkState>, job: string): boolean {
  const results = cronRuns.get(job)?.past.map(({ result }) => result) ?? [];
  return results.at(-1) === 'late' && results.findLast((result) => result !== 'late') !== 'failed';
}

/**
 * Returns the remote host without a site that a target needs for its results, because the target has no other
 * agent, or all its agents have failed.
 */
export function onlyAgentOf(
  { catalog, targetAgents }: Readonly<LinkState>,
  target: string,
): NodeRow | undefined {
  const hosts = targetAgents.get(target)?.map((agent) => catalog.node(agent)) ?? [];
  if (hosts.length > 1 && hosts.some((host) => host?.state !== 'failed')) return undefined;
  return hosts.find((host) => host?.remote?.site === '');
}

/** Stands for the link of the servers where the name of a site is expected. No node has this name. */
export const serversLink = '';

/**
 * Returns the name of the site that explains the failure of this node or check, `serversLink`, or null. A
 * target has such a parent while it is stale and all its agents have one. Adds the nodes that it reads to
 * `inputs`.
 */
export function linkParentOf(
  state: Readonly<LinkState>,
  { node, check }: { readonly node: string; readonly check: string },
  inputs?: Inputs,
): string | null {
  const { catalog } = state;
  const row = catalog.node(node);
  const isOfSite = isSite(row) && check !== '' && !isReservedCheckId(check);
  if (isOfSite && row.failedWith === undefined) {
    inputs?.nodeSettings.add(node);
    return row.state === 'failed' || state.siteFailures.get(node)?.returns != null ? node : null;
  }
  if (row?.appliedAs !== 'targets') return parentOfNode(state, row, inputs);
  const agents = catalog.check(node, check)?.status === 'stale' ? state.targetAgents.get(node) : undefined;
  const parents = (agents ?? []).map((agent) => {
    const host = catalog.node(agent);
    if (isRemoteHost(host)) inputs?.nodeSettings.add(agent);
    return parentOfNode(state, host, inputs);
  });
  return parents.includes(null) ? null : (parents[0] ?? null);
}

function parentOfNode(state: Readonly<LinkState>, row: NodeRow | undefined, inputs?: Inputs): string | null {
  if (row?.failedWith === 'servers') return serversLink;
  if (!isRemoteHost(row)) return null;
  const isAsleep = row.state === 'left' && row.remote.sleeps;
  if (row.state === 'left') inputs?.nodeSettings.add(row.remote.site);
  if (row.state === 'left' && isShutDown(state.catalog, row.remote.site)) return row.remote.site;
  // A host that has failed alone or was shut down alone is a problem of its own.
  if (row.state !== 'alive' && row.failedWith === undefined && !isAsleep) return null;
  const site = state.catalog.node(row.remote.site);
  if (isSite(site)) {
    inputs?.nodeSettings.add(site.name);
    // A host that sleeps can keep running while its site is failed.
    if (row.state === 'alive' && row.remote.sleeps && site.state === 'failed') return null;
    const isOpen = site.state === 'failed' || state.siteFailures.get(site.name)?.returns != null;
    if (isOpen || row.failedWith === 'site') return site.name;
  }
  return isAsleep && state.remoteOutage?.isOpen ? serversLink : null;
}

/** Whether a host or site has failed, or is off together with the whole site. */
export function isNodeDown(state: Readonly<LinkState>, row: NodeRow, inputs?: Inputs): boolean {
  if (row.state === 'left') return row.remote?.sleeps === false && parentOfNode(state, row, inputs) !== null;
  return row.state === 'failed' || isShutDown(state.catalog, row.name);
}
