/**
 * Helpers for deciding whether a service has too few instances. They find its instances, the number that must
 * be in service discovery, and the problems of the checks that keep instances out of service discovery.
 */

import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import type { ServiceInstances } from '../../catalog/discovery.ts';
import { type MissingInstance, missingInstances } from './missing-instances.ts';
import { removedCount } from './removed-instances.ts';
import type { ProblemChange, ProblemRow } from './state.ts';

/**
 * The instances of a service in the catalog, and those that count as failed although the catalog no longer
 * has them.
 */
export interface Instances extends ServiceInstances {
  /**
   * The instances that count as failed but are no longer in the catalog: first the instances on hosts that
   * did not return from a shutdown, then the failed instances that were deregistered.
   */
  readonly missing: readonly MissingInstance[];
  /** How many entries of `missing` are failed instances that were deregistered. */
  readonly removed: number;
}

/**
 * Whether the service has an instance in service discovery and no `min_passing`. This test is much faster
 * than `instancesOf`, which reads the records of all stopped hosts.
 */
export function hasEnoughInstances({ catalog }: ProblemChange, name: string): boolean {
  const registered = catalog.discovery.of(name);
  return registered !== undefined && registered.up.size > 0 && registered.minimums.size === 0;
}

/** Returns the instances of the named service, or undefined if it has none. */
export function instancesOf({ state, catalog }: ProblemChange, name: string): Instances | undefined {
  const registered = catalog.discovery.of(name);
  const onMissingHosts = missingInstances(state, name);
  const removed = removedCount(state, name);
  const missing = onMissingHosts.concat(Array(removed).fill(state.removedInstances.get(name)));
  if (registered !== undefined) return { ...registered, missing, removed };
  if (missing.length === 0) return undefined;
  const minimums = new Map(missing.flatMap(({ minPassing }) => minPassing ?? []).map((value) => [value, 1]));
  return { up: new Set(), down: new Set(), maintenance: new Set(), minimums, missing, removed };
}

/**
 * How many instances have to be in service discovery: `min_passing`, and at least one. If the instances have
 * different values, the highest applies. A percentage leaves out instances in maintenance and is rounded up,
 * so 50% of three instances is two.
 */
export function neededOf({ up, down, missing, minimums }: Instances): number {
  const counts = [...minimums.keys()].map((minimum) =>
    typeof minimum === 'number'
      ? minimum
      : Math.ceil((Number.parseInt(minimum, 10) * (up.size + down.size + missing.length)) / 100),
  );
  return Math.max(1, ...counts);
}

/** The open problem of a check, or undefined. For the check `serfHealth`, this is the problem of the node. */
export function problemOf(
  { state }: ProblemChange,
  { node, id }: Pick<CheckRow, 'node' | 'id'>,
): ProblemRow | undefined {
  const row = state.problems.get(node)?.get(id === serfHealth ? '' : id);
  return row?.ended === null ? row : undefined;
}
