/**
 * What the servers keep about sites besides their rows in the catalog. A site is a group of remote hosts that
 * share one link to the servers; see `docs/reference/remote-agents.md`.
 */

import * as z from 'zod';
import type { Catalog } from '../../catalog/catalog.ts';
import { isSameData } from '../plain-data.ts';
import { hostsOfSite } from '../site-members.ts';
import { count } from '../table.ts';

/**
 * Counts the hosts that had failed with their site and are back, by what their agents say about the absence.
 */
const returns = z.object({
  keptRunning: count,
  lostPower: count,
  rebooted: count,
  killed: count,
  stopped: count,
  paused: count,
  unknown: count,
  lastClusterMs: z.number(),
});
export type Returns = Readonly<z.infer<typeof returns>>;

/**
 * The hosts that did not return with a recovery of their site, and for how many recoveries in a row exactly
 * these hosts were missing.
 */
const missed = z.object({ hosts: z.array(z.string()).readonly(), times: count });
type Missed = Readonly<z.infer<typeof missed>>;

export const siteFailure = z.object({
  /** The offset of the site's `node.failed`. */
  offset: count,
  /** When the site failed, or when it recovered if it is alive. */
  changedClusterMs: z.number(),
  /**
   * Set from the recovery of the site until its problem ends, because the other hosts need some seconds to
   * report.
   */
  returns: returns.nullable(),
  /** Set if hosts were still missing from the failure before. */
  missed: missed.optional(),
  /** The hosts that have reported lost changes while the problem of the site was open. */
  lostChanges: z.array(z.string()).readonly().optional(),
});
export type SiteFailure = Readonly<z.infer<typeof siteFailure>>;

export const remoteOutage = z.object({
  isOpen: z.boolean(),
  /** When the outage began, or when it ended if it is not open. */
  changedClusterMs: z.number(),
});

export interface SitesState {
  /** The last failure of each site, by name. */
  siteFailures: Map<string, SiteFailure>;
  /**
   * The last time that the servers lost all remote agents at once, or null. While it is open,
   * `_server_remote` is raised.
   */
  remoteOutage: Readonly<z.infer<typeof remoteOutage>> | null;
}

/**
 * For a site that is alive and about to fail again. Undefined if no host is missing from its last failure.
 */
export function missedRecovery(
  { catalog, siteFailures }: Pick<SitesState, 'siteFailures'> & { readonly catalog: Catalog },
  site: string,
): Missed | undefined {
  const hosts = hostsOfSite(catalog, site).flatMap(({ name, failedWith }) => (failedWith ? name : []));
  if (hosts.length === 0) return undefined;
  const before = siteFailures.get(site)?.missed;
  return { hosts, times: before && isSameData(before.hosts, hosts) ? before.times + 1 : 1 };
}
