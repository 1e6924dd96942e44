/**
 * Decides what belongs to a site: its hosts with their services, and the targets and cron jobs that depend on
 * it. Maintenance, silences, routes, filters and reports all ask here.
 */
import { isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import { isRemoteHost, isSite, type NodeRow, type RemoteRow } from '../../../proto/schema/catalog.ts';
import { dependenciesOf } from '../../../proto/schema/check-labels.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { anyService } from '../catalog/dependents.ts';
import { metaPair } from '../catalog/lookups.ts';

export interface MemberState {
  readonly catalog: Catalog;
  readonly enrolledNodes: ReadonlyMap<string, { readonly site?: string | undefined }>;
  readonly agentTargets: ReadonlyMap<string, ReadonlySet<string>>;
  readonly targetAgents: ReadonlyMap<string, readonly string[]>;
  readonly cronRuns: ReadonlyMap<string, { readonly remoteHost?: string | undefined }>;
}

/**
 * Returns the site to which a node belongs, or ''. A site belongs to itself, and a host to the site of its
 * enrollment. For a target or cron job, the first of these rules that names a site decides:
 *
 * 1. Its `meta.site`.
 * 2. The site of all agents that check the target, or of the host from which the job last reported.
 * 3. The site of the nodes in the `depends_on` of all its checks.
 */
export function siteOf(state: MemberState, node: string): string {
  const row = state.catalog.node(node);
  return directSiteOf(state, node) || (row?.appliedAs === undefined ? '' : siteOfParents(state, row));
}

/** Returns the site by which event filters select a node. As in routes, a node without one has its `meta.site`. */
export function siteOrMetaOf(state: MemberState, node: string): string {
  return siteOf(state, node) || (state.catalog.node(node)?.meta?.site ?? '');
}

/**
 * Returns the sorted names of the site and of all nodes that belong to it. The candidates come from indexes,
 * because thousands of shops can close in the same second.
 */
export function membersOf(state: MemberState, site: string): string[] {
  const { catalog, agentTargets, cronRuns } = state;
  const { nodeMeta, dependents } = catalog.lookups;
  // The site and its hosts have this entry too.
  const found = new Set(nodeMeta.nodes(metaPair('site', site)).keys());
  for (const host of [...found]) for (const target of agentTargets.get(host) ?? []) found.add(target);
  for (const [job, { remoteHost = '' }] of cronRuns) if (found.has(remoteHost)) found.add(job);
  for (const node of [...found])
    for (const service of ['', anyService])
      for (const [name] of dependents.of({ node, service })) found.add(name);
  return [...found].filter((node) => siteOf(state, node) === site).sort();
}

/** Returns all hosts of a site, sorted by name. */
export function hostsOfSite(catalog: Catalog, site: string): RemoteRow[] {
  const names = [...catalog.lookups.nodeSite.nodes(site).keys()].sort();
  return names.map((name) => catalog.node(name)).filter(isRemoteHost);
}

function directSiteOf(state: MemberState, node: string): string {
  const { catalog, targetAgents, cronRuns } = state;
  const row = catalog.node(node);
  if (row?.appliedAs === undefined) return siteOfHost(state, node);
  const named = row.meta?.site ?? '';
  if (isSite(catalog.node(named))) return named;
  const hosts = targetAgents.get(node) ?? [cronRuns.get(node)?.remoteHost ?? ''];
  return sharedSite(hosts.map((host) => siteOfHost(state, host)));
}

function siteOfHost({ catalog, enrolledNodes }: MemberState, node: string): string {
  const row = catalog.node(node);
  return (row === undefined ? enrolledNodes.get(node) : row.remote)?.site ?? '';
}

function siteOfParents(state: MemberState, { name, meta }: NodeRow): string {
  const ofNode = meta?.depends_on?.split(',').map((node) => node.trim()) ?? [];
  const checks = state.catalog.checksOf(name).filter(({ id }) => !isReservedCheckId(id));
  return sharedSite(
    checks.map((check) => {
      const parents = [...ofNode, ...dependenciesOf(check).map(({ node }) => node)];
      return sharedSite(parents.flatMap((node) => directSiteOf(state, node) || []));
    }),
  );
}

function sharedSite([first = '', ...others]: readonly string[]): string {
  return others.every((site) => site === first) ? first : '';
}

/** Whether no host of this site runs, but the site has not failed yet because a stopped host may return. */
export function isShutDown(catalog: Catalog, site: string): boolean {
  return isSite(catalog.node(site)) && catalog.check(site, serfHealth)?.status === 'warning';
}

/** Adds the site by which routes select a problem. A whole service gets the site of its first host. */
export function withSite<Subject extends ProblemSubject>(state: MemberState, subject: Subject): Subject {
  const site = siteOf(state, subject.node || (subject.nodes?.[0] ?? ''));
  return site === '' ? subject : { ...subject, site };
}
