/**
 * Judges a site whose hosts were shut down, as a UPS does in a power cut. The site is not healthy from the
 * last shutdown on, and fails when the first of these hosts is missing. Hosts that sleep are ignored.
 */
import { isRemoteHost, isSite, type RemoteRow } from '../../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import { updateSerfHealth } from '../catalog/nodes.ts';
import { beginFailure, downHosts, isAwaited } from './failure.ts';
import { putFailedWith, putSite, type SiteChange } from './rows.ts';
import { siteShutdownText } from './texts.ts';

/** Handles `node.missing`. Returns whether the site stands for that host from now on. */
export function onHostMissing(change: SiteChange, node: string): boolean {
  const { catalog } = change;
  const host = catalog.node(node);
  if (!isRemoteHost(host) || host.remote.sleeps || host.failedWith !== undefined) return false;
  const site = catalog.node(host.remote.site);
  if (!isSite(site) || site.failedWith !== undefined) return false;
  if (site.state === 'alive' && hasRunningHost(change, site.name)) return false;
  const down = downHosts(change, site.name);
  const hosts = down.filter((row) => row === host || !hasProblem(change, row));
  if (site.state === 'alive')
    beginFailure(change, site, hosts, { Cause: 'leave', Output: siteShutdownText(site.name, down) });
  for (const row of hosts) putFailedWith(change, row, 'site');
  return true;
}

/**
 * Shows in the check `serfHealth` whether a site that has not failed has a running host; see `isShutDown`.
 * Returns whether the status has changed.
 */
export function updateSiteHealth(change: SiteChange, name: string): boolean {
  const { catalog } = change;
  const site = catalog.node(name);
  if (!isSite(site) || site.state !== 'alive') return false;
  const down = hasRunningHost(change, name) ? [] : downHosts(change, name);
  const ifDown = down.some((row) => isAwaited(change, row)) ? 'warning' : 'critical';
  if (catalog.check(name, serfHealth)?.status === (down.length === 0 ? 'passing' : ifDown)) return false;
  putSite(change, site);
  // What depends on one of these hosts is looked at again when the row of that host is written.
  for (const row of down) putFailedWith(change, row, row.failedWith);
  if (down.length > 0) updateSerfHealth(change, name, ifDown, 'No host of the site is running');
  return true;
}

function hasRunningHost({ catalog }: SiteChange, site: string): boolean {
  const { expectedToAnswer, failedWithLink } = catalog.lookups.siteCounts.of(site);
  return expectedToAnswer > failedWithLink;
}

function hasProblem({ state }: SiteChange, { name }: RemoteRow): boolean {
  return state.problems.get(name)?.get('')?.ended === null;
}
