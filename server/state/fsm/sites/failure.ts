/**
 * The commands with which the leader logs that remote hosts have failed together with their link, and that
 * such a host is a problem of its own after all. `server/leader/liveness/remote/links.ts` decides when.
 */

import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import { isRemoteHost, isSite, type NodeRow, type RemoteRow } from '../../../../proto/schema/catalog.ts';
import type { EventDraft } from '../../../../proto/schema/event.ts';
import { nodeDependenciesKey } from '../../catalog/dependents.ts';
import { isExpectedToAnswer } from '../../catalog/site-counts.ts';
import { applyNodeFailed, nodeFailedBody, silenceEstimate } from '../catalog/gossip-status.ts';
import { failureFields } from '../catalog/node-event-fields.ts';
import type { NodeExitsState } from '../catalog/node-exits.ts';
import type { Change } from '../change.ts';
import { estimateFields } from '../estimates.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { hostsOfSite } from '../site-members.ts';
import { commandList, count, eventEvidence } from '../table.ts';
import { putFailedWith, putSite, type SiteChange } from './rows.ts';
import { missedRecovery } from './state.ts';
import { siteFailureText } from './texts.ts';

export const linkFailedBody = z.object({
  /** Whose link has failed: that of each host's site, or that of the servers. */
  link: z.enum(['site', 'servers']),
  /** Hosts that are alive, or have failed with a link before. */
  hosts: commandList(nodeFailedBody),
});
type LinkFailedBody = z.infer<typeof linkFailedBody>;

/**
 * Fails the site of each host, and then the host. Hosts and sites that have failed by themselves stay as they
 * are.
 */
export function applyLinkFailed(change: SiteChange, { link, hosts }: LinkFailedBody): ApplyResult {
  const { catalog, state } = change;
  for (const failure of hosts) {
    const row = catalog.node(failure.node);
    if (!isRemoteHost(row) || row.life !== failure.life || !isExpectedToAnswer(row)) continue;
    if (link === 'servers' && !state.remoteOutage?.isOpen)
      state.remoteOutage = { isOpen: true, changedClusterMs: state.clusterMs };
    const site = catalog.node(row.remote.site);
    if (isSite(site)) failSite(change, site, link, failure);
    applyNodeFailed(change, failure);
    if (isSite(site) || link === 'servers') putFailedWith(change, catalog.node(row.name)!, link);
    if (row.state === 'failed' && row.failedWith !== link) emitEvidence(change, row, failure.evidence);
  }
  return {};
}

function failSite(
  change: SiteChange,
  site: NodeRow,
  link: LinkFailedBody['link'],
  failure: LinkFailedBody['hosts'][number],
): void {
  const { catalog, state } = change;
  const { name, life } = site;
  const failedWith = link === 'servers' ? link : undefined;
  // A failed site changes only if the servers are reachable again, and the site is not.
  if (site.state === 'failed' && (link === 'servers' || site.failedWith === undefined)) return;
  const hosts = hostsOfSite(catalog, name).filter(isExpectedToAnswer);
  const { ReachedInSite: _, ...ofHost } = failureFields(failure.evidence, true).Evidence;
  const Evidence = { ...ofHost, Address: name };
  const fields = { Node: name, Output: siteFailureText(name, hosts, link), Evidence, Life: life };
  if (site.state === 'failed') {
    putSite(change, site);
    change.emit({ Kind: 'node.evidence', ...fields, Ref: state.siteFailures.get(name)?.offset ?? 0 });
    return;
  }
  const time = estimateFields(silenceEstimate(change, failure), change.wallMs);
  beginFailure(change, site, hosts, { Cause: 'probe', ...fields, ...time }, failedWith);
}

/** Fails a site that is alive. `hosts` are those for which the site stands. */
export function beginFailure(
  change: SiteChange,
  site: NodeRow,
  hosts: readonly RemoteRow[],
  fields: Partial<EventDraft>,
  failedWith?: 'servers',
): void {
  const { state } = change;
  const { name, life } = site;
  const known = state.siteFailures.get(name);
  const dependencies = sharedDependencies(hosts);
  const meta = { site: name, ...(dependencies !== '' && { [nodeDependenciesKey]: dependencies }) };
  putSite(change, { ...site, state: 'failed', meta }, failedWith);
  const offset = change.emit({
    Kind: 'node.failed',
    Node: name,
    From: 'alive',
    To: 'failed',
    Life: life,
    ...fields,
  });
  const missed = missedRecovery(state, name);
  state.siteFailures.set(name, {
    // If the problem of the last failure is still open, it continues.
    offset: known?.returns ? known.offset : offset,
    changedClusterMs: state.clusterMs,
    returns: null,
    ...(missed && { missed }),
    ...(known?.returns && known.lostChanges && { lostChanges: known.lostChanges }),
  });
  if (failedWith !== undefined) return;
  // A shop switches its hosts off one after the other. If it does not open again, that is still one problem.
  const isPlanned = change.events.at(-1)?.Suppressed !== undefined;
  // The site also stands for the hosts that a UPS has shut down while the others lost power.
  for (const row of downHosts(change, name))
    if (isPlanned || isAwaited(change, row)) putFailedWith(change, row, row.failedWith ?? 'site');
}

/** Whether the host was shut down, and its `missing_after` has not passed. */
export function isAwaited({ state }: SiteChange, { name }: RemoteRow): boolean {
  return state.absentNodes.get(name)?.missingClusterMs != null;
}

/** Returns the hosts of a site that have failed or are expected back, except those that sleep. */
export function downHosts({ catalog, state }: SiteChange, site: string): RemoteRow[] {
  return hostsOfSite(catalog, site).filter(
    (row) =>
      !row.remote.sleeps &&
      (row.state === 'failed' || (row.state === 'left' && state.absentNodes.has(row.name))),
  );
}

/**
 * A site depends on the nodes on which all its hosts depend. So no host can hide the failure of the others
 * with its own `depends_on`.
 */
function sharedDependencies(hosts: readonly RemoteRow[]): string {
  const namesOf = ({ meta }: RemoteRow) =>
    new Set((meta?.[nodeDependenciesKey] ?? '').split(',').map((name) => name.trim()));
  const [first = [], ...others] = hosts.map(namesOf);
  return [...first].filter((name) => name !== '' && others.every((names) => names.has(name))).join(',');
}

export const failedAloneBody = z.object({ node: boundedName, life: count, evidence: eventEvidence });

/**
 * Makes a host that has not returned with its link a problem of its own. `evidence` says how many other hosts
 * of its site answer.
 */
export function applyFailedAlone(
  change: Change<NodeExitsState>,
  { node, life, evidence }: z.infer<typeof failedAloneBody>,
): ApplyResult {
  const row = change.catalog.node(node);
  if (!isRemoteHost(row) || row.life !== life || row.failedWith === undefined) return unchanged;
  putFailedWith(change, row, undefined);
  if (row.state === 'failed') emitEvidence(change, row, evidence);
  return {};
}

/** Replaces the explanation of a host that has failed before. */
function emitEvidence(change: Change<NodeExitsState>, { name, life }: RemoteRow, evidence: unknown): void {
  const Ref = change.state.nodeExits.get(name)?.offset ?? 0;
  change.emit({
    Kind: 'node.evidence',
    Node: name,
    ...failureFields(evidence, true),
    Ref,
    Life: life,
  });
}
