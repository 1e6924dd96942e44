/**
 * A site recovers with its first host. Its problem ends a little later, when the other hosts have said why
 * they were gone and have sent their journals. So one notification can tell what happened.
 */

import * as z from 'zod';
import type { AbsenceReason } from '../../../../proto/schema/absence.ts';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import { isRemoteHost, isSite, type RemoteRow } from '../../../../proto/schema/catalog.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../../proto/schema/event-fields.ts';
import { serversLinkSentence } from '../../../../proto/wording/failure-sentence.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { end, momentOf } from '../problems/lifecycle.ts';
import { rowsOf } from '../problems/state.ts';
import { hostsOfSite } from '../site-members.ts';
import { putFailedWith, putSite, type SiteChange } from './rows.ts';
import type { Returns } from './state.ts';
import { endedChecksText, lostChangesText, siteRecoveryText } from './texts.ts';

/** Handles an event after which a remote host is no longer failed. Returns whether the table has changed. */
export function onHostEvent(change: SiteChange, { Kind, Node, Evidence }: HealthEvent): boolean {
  const hasReturned = Kind === 'node.recovered' || Kind === 'node.joined';
  const row =
    hasReturned || Kind === 'node.left' || Kind === 'node.retired' ? change.catalog.node(Node) : undefined;
  if (row === undefined || isSite(row)) return false;
  if (row.failedWith !== undefined) putFailedWith(change, row, undefined);
  if (!hasReturned || !isRemoteHost(row)) return row.failedWith === 'servers' && endEmptyOutage(change);
  // The absence of a host that had failed alone says nothing about its site.
  const absence = row.failedWith === undefined ? undefined : ((Evidence ?? {}) as AbsenceEvidence);
  return recoverLinks(change, row, absence);
}

/**
 * Handles `journal.lost`, so that the recovery can say that its list of checks is incomplete. Returns whether
 * the table has changed.
 */
export function onLostChanges({ catalog, state }: SiteChange, { Node, Cause }: HealthEvent): boolean {
  const site = catalog.node(Node)?.remote?.site ?? '';
  const known = state.siteFailures.get(site);
  if (Cause !== 'overflow' || known === undefined || known.lostChanges?.includes(Node)) return false;
  if (known.returns === null && catalog.node(site)?.state !== 'failed') return false;
  state.siteFailures.set(site, { ...known, lostChanges: [...(known.lostChanges ?? []), Node].sort() });
  return true;
}

/**
 * Ends the outage of the servers' link if all its hosts were removed or have become client agents, because
 * none of them can end it now.
 */
function endEmptyOutage({ catalog, state }: SiteChange): boolean {
  if (!state.remoteOutage?.isOpen || catalog.lookups.hostFailedWith.count('servers') > 0) return false;
  state.remoteOutage = { isOpen: false, changedClusterMs: state.clusterMs };
  return true;
}

export const linkRecoveredBody = z.object({ node: boundedName });

/**
 * For a host that answers again before it has failed itself, such as one with a long `remote.failed_after`.
 */
export function applyLinkRecovered(
  change: SiteChange,
  { node }: z.infer<typeof linkRecoveredBody>,
): ApplyResult {
  const row = change.catalog.node(node);
  return isRemoteHost(row) && recoverLinks(change, row, undefined) ? {} : unchanged;
}

function recoverLinks(change: SiteChange, host: RemoteRow, absence: AbsenceEvidence | undefined): boolean {
  const { catalog, state } = change;
  const { clusterMs, siteFailures } = state;
  const endsOutage = state.remoteOutage?.isOpen === true;
  if (endsOutage) state.remoteOutage = { isOpen: false, changedClusterMs: clusterMs };
  const site = catalog.node(host.remote.site);
  if (!isSite(site) || host.remote.sleeps) return endsOutage;
  const { name } = site;
  const known = siteFailures.get(name) ?? { offset: 0, changedClusterMs: clusterMs, returns: null };
  if (site.state === 'alive' && known.returns === null) return endsOutage;
  const returns = withReturn(known.returns, absence, clusterMs);
  if (site.state === 'alive') {
    siteFailures.set(name, { ...known, returns });
    return true;
  }
  // Nobody was told about a site that had failed with the servers' link, so there is no notification to wait
  // for.
  const isOwnFailure = site.failedWith === undefined;
  siteFailures.set(name, { ...known, changedClusterMs: clusterMs, returns: isOwnFailure ? returns : null });
  if (!isOwnFailure) end(change, state.problems.get(name)?.get(''), momentOf(change), 'alive');
  putSite(change, { ...site, state: 'alive', life: site.life + 1 });
  change.emit({
    Kind: 'node.recovered',
    Node: name,
    From: 'failed',
    To: 'alive',
    Cause: 'join',
    Output:
      `${host.name} answers again. ${isOwnFailure ? siteRecoveryText(returns, awayCount(change, name)) : serversLinkSentence}`.trim(),
    Evidence:
      absence?.AbsentMs === undefined
        ? null
        : { AbsentMs: Math.min(absence.AbsentMs, silentMs(change, name)) },
    Life: site.life + 1,
  });
  return true;
}

/**
 * The time since the last known contact with a host of the site that is still gone, or Infinity. The site
 * cannot have been down for longer, whatever the first host that returns says about its own absence.
 */
function silentMs({ catalog, state, wallMs }: SiteChange, site: string): number {
  let lastWallMs = Number.NEGATIVE_INFINITY;
  for (const { name } of hostsOfSite(catalog, site))
    lastWallMs = Math.max(lastWallMs, state.nodeExits.get(name)?.current?.contactWallMs ?? lastWallMs);
  return Math.max(0, Math.round(wallMs - lastWallMs));
}

const counterOf = {
  unreachable: 'keptRunning',
  host_crashed: 'lostPower',
  host_rebooted: 'rebooted',
  agent_killed: 'killed',
  agent_restarted: 'stopped',
  paused: 'paused',
} as const satisfies Record<AbsenceReason, keyof Returns>;

function withReturn(
  known: Returns | null,
  absence: AbsenceEvidence | undefined,
  nowClusterMs: number,
): Returns {
  const none = { keptRunning: 0, lostPower: 0, rebooted: 0, killed: 0, stopped: 0, paused: 0, unknown: 0 };
  const returns = { ...none, ...known, lastClusterMs: nowClusterMs };
  if (absence !== undefined) returns[absence.Absence ? counterOf[absence.Absence] : 'unknown'] += 1;
  return returns;
}

function awayCount({ catalog }: SiteChange, site: string): number {
  return catalog.lookups.siteCounts.of(site).failedWithLink;
}

export const siteResolvedBody = z.object({ site: boundedName });

/** Ends the problem of a site that has recovered, at the time of the recovery. */
export function applySiteResolved(
  change: SiteChange,
  { site }: z.infer<typeof siteResolvedBody>,
): ApplyResult {
  const { catalog, state } = change;
  const [row, known] = [catalog.node(site), state.siteFailures.get(site)];
  if (!isSite(row) || !known?.returns) return unchanged;
  state.siteFailures.set(site, { ...known, returns: null });
  const problems = hostsOfSite(catalog, site).flatMap(({ name }) => rowsOf(state, name));
  const lines = [
    siteRecoveryText(known.returns, awayCount(change, site)),
    endedChecksText(problems, known.offset),
    lostChangesText(known.lostChanges ?? []),
  ];
  const now = momentOf(change);
  const at = { ...now, wallMs: now.wallMs - Math.round(now.clusterMs - known.changedClusterMs) };
  const output = lines.filter((line) => line !== '').join('\n');
  end(change, state.problems.get(site)?.get(''), at, 'alive', output || 'The site answers again.');
  // The leader reviews the problems that the site has suppressed when the row of the site changes.
  putSite(change, row);
  return {};
}
