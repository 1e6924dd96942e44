/**
 * Keeps the names of sites and of other nodes apart. A name belongs to a site as soon as one host has
 * enrolled in that site, even if no agent has started yet. As for all nodes, names that differ only in case
 * count as the same name.
 */
import { isSite } from '../../../../proto/schema/catalog.ts';
import { siteNamed } from '../catalog/host-fields.ts';
import type { CoreState } from '../core-state.ts';
import type { ProblemsState } from '../problems/state.ts';
import type { EnrollmentState } from './state.ts';

/**
 * Returns why no host can enroll in this site, or null. `node` is the name of the host that wants to, if
 * there is one yet.
 */
export function siteProblem(
  state: Readonly<CoreState & EnrollmentState & ProblemsState>,
  site: string | undefined,
  node = '',
): string | null {
  if (site === undefined) return null;
  const isSame = (name: string) => name.toLowerCase() === site.toLowerCase();
  if (isSame(node)) return `${site} is the name of this host's site: choose another one with --node`;
  const known = siteNamed(state, site);
  if (known === site) return null;
  if (known !== undefined)
    return `there is a site ${known} already: create a join token with --site ${known}`;
  const row = state.catalog.nodeIgnoringCase(site);
  // The last host of the site was removed, but is still in the catalog.
  if (isSite(row) && row.name === site) return null;
  const owner =
    row === undefined ? [...state.enrolledNodes.keys(), ...state.absentNodes.keys()].find(isSame) : row.name;
  if (owner === undefined) return null;
  return `the site cannot be called ${site}, because a site is a node, and there is a node ${owner} already: create a join token with another --site`;
}
