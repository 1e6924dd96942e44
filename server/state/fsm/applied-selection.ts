/**
 * Decides on which hosts a fleet check applies. The servers do not wait for an agent to remove a fleet check
 * that no longer applies, because its host may be off. A returning agent also runs its saved fleet checks
 * before it learns that they were removed.
 */

import { matchesPatterns, splitPatterns } from '../../../proto/parse/glob.ts';
import type { CheckRow, NodeRow } from '../../../proto/schema/catalog.ts';
import type { Selector } from '../../../proto/schema/definitions/applied.ts';

/** The part of the state that has the selectors of the fleet checks, by name. */
export interface AppliedSelectors {
  readonly applied: { readonly fleet_checks: ReadonlyMap<string, { readonly select?: Selector }> };
}

export function isSelected({ node, meta }: Selector, host: Pick<NodeRow, 'name' | 'meta'>): boolean {
  const metaValue = (key: string) =>
    host.meta !== null && Object.hasOwn(host.meta, key) ? host.meta[key]! : '';
  return (
    matchesPatterns(node, [host.name]) &&
    meta.every(([key, patterns]) => matchesPatterns(patterns, [metaValue(key)]))
  );
}

/**
 * Whether a host may check a target with this `from.select`. A remote host sets its own metadata and is
 * easier to steal, so the selector must also ask for its name or its site.
 */
export function mayCheckTarget(select: Selector, host: Pick<NodeRow, 'name' | 'meta' | 'remote'>): boolean {
  if (!isSelected(select, host)) return false;
  if (host.remote === undefined) return true;
  const asked = [
    select.node,
    ...select.meta.flatMap(([key, patterns]) => (key === 'site' ? [patterns] : [])),
  ];
  return asked.some((patterns) => splitPatterns(patterns).included.length > 0);
}

/**
 * Returns the name of the fleet check whose removal also removes this check, or '' if there is none. If the
 * host has a default check with the same id, the check stays: a full disk must not be reported as removed and
 * then as a new problem.
 */
export function fleetCheckOf({ id, definition }: Pick<CheckRow, 'id' | 'definition'>): string {
  if (definition.FleetCheck !== true || definition.HasDefault === true) return '';
  if (typeof definition.RefusedFleetCheck === 'string') return definition.RefusedFleetCheck;
  return typeof definition.ItemOf === 'string' ? definition.ItemOf : id;
}

/** Whether the fleet check `name` was removed, or no longer selects the host. False if `name` is ''. */
export function isRemovedFleetCheck(
  { applied }: AppliedSelectors,
  name: string,
  host: Pick<NodeRow, 'name' | 'meta'>,
): boolean {
  if (name === '') return false;
  const row = applied.fleet_checks.get(name);
  return row === undefined || (row.select !== undefined && !isSelected(row.select, host));
}
