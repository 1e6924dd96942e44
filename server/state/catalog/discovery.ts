/**
 * Tracks which instances of each service are in service discovery. This is derived from the catalog, and only
 * the nodes that have changed are examined again.
 */

import { isMaintenanceId, isReservedServiceId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { healthOn, views } from './health.ts';

export interface Instance {
  readonly row: ServiceRow;
  /** The checks that keep this instance out of service discovery. */
  readonly blockers: readonly CheckRow[];
  readonly state: 'up' | 'down' | 'maintenance';
}

/** The instances of one service, grouped by state. The order within the sets differs between servers. */
export interface ServiceInstances extends Record<Instance['state'], Set<Instance>> {
  /** The values of `min_passing`, each with the number of instances that have it. */
  readonly minimums: Map<number | string, number>;
}

export class Discovery {
  readonly #ofNode = new Map<string, readonly Instance[]>();
  readonly #ofService = new Map<string, ServiceInstances>();

  /** Returns the instances of a service; undefined if it has none. */
  of(serviceName: string): ServiceInstances | undefined {
    return this.#ofService.get(serviceName);
  }

  all(): ReadonlyMap<string, ServiceInstances> {
    return this.#ofService;
  }

  /**
   * Replaces the instances of a node, and adds the names of the services that may have changed to `changed`.
   */
  update(
    name: string,
    node: NodeRow | undefined,
    services: readonly ServiceRow[],
    notPassing: ReadonlyMap<string, CheckRow>,
    changed: Set<string>,
  ): void {
    const before = this.#ofNode.get(name) ?? [];
    const instances =
      node === undefined || node.state === 'left' ? [] : instancesOf(node, services, notPassing);
    // Both lists are sorted by service id, so one pass finds the earlier version of each instance.
    let next = 0;
    for (let at = 0; at < instances.length; at++) {
      const instance = instances[at]!;
      while (next < before.length && before[next]!.row.id < instance.row.id)
        this.#count(before[next++]!, -1, changed);
      const known = before[next];
      if (known?.row === instance.row && hasSameBlockers(known, instance)) instances[at] = before[next++]!;
      else this.#count(instance, 1, changed);
    }
    while (next < before.length) this.#count(before[next++]!, -1, changed);
    if (instances.length === 0) this.#ofNode.delete(name);
    else this.#ofNode.set(name, instances);
  }

  #count(instance: Instance, step: 1 | -1, changed: Set<string>): void {
    const { name, minPassing } = instance.row;
    changed.add(name);
    const all: ServiceInstances = this.of(name) ?? {
      up: new Set(),
      down: new Set(),
      maintenance: new Set(),
      minimums: new Map(),
    };
    if (step === 1) all[instance.state].add(instance);
    else all[instance.state].delete(instance);
    if (minPassing !== undefined) {
      const users = (all.minimums.get(minPassing) ?? 0) + step;
      if (users === 0) all.minimums.delete(minPassing);
      else all.minimums.set(minPassing, users);
    }
    if (all.up.size + all.down.size + all.maintenance.size === 0) this.#ofService.delete(name);
    else this.#ofService.set(name, all);
  }
}

function hasSameBlockers({ blockers: a }: Instance, { blockers: b }: Instance): boolean {
  return a.length === b.length && a.every((check, at) => check === b[at]);
}

/**
 * Limits how often a node's own critical checks are listed for its instances, because the work would
 * otherwise be the product of the node's checks and services. For example, each of 100 instances lists up to
 * 20 such checks. The first `nodeBlockersMin` checks, the node's liveness and its maintenance are always
 * listed.
 */
const nodeBlockersMax = 2_000;
const nodeBlockersMin = 4;
const noBlockers: readonly CheckRow[] = [];

function instancesOf(
  node: NodeRow,
  services: readonly ServiceRow[],
  notPassing: ReadonlyMap<string, CheckRow>,
): Instance[] {
  const rows = services.filter(({ id }) => !isReservedServiceId(id));
  if (notPassing.size === 0) return rows.map((row) => ({ row, blockers: noBlockers, state: 'up' }));
  // A host that has failed shows in its check `serfHealth`.
  const healthOf = healthOn({ row: node, notPassing }, views.problems);
  const listed = Math.max(nodeBlockersMin, nodeBlockersMax / rows.length);
  let ofNode: readonly CheckRow[] | undefined;
  return rows.map((row) => {
    const { own, ofHost, excuses, isBlocked } = healthOf(row.id);
    ofNode ??= ofHost.blockers.filter(
      ({ id }, at) => at < listed || id === serfHealth || isMaintenanceId(id),
    );
    const blockers = own.blockers.length === 0 ? ofNode : ofNode.concat(own.blockers);
    if (excuses.length > 0) return { row, blockers, state: 'maintenance' };
    return { row, blockers, state: isBlocked ? 'down' : 'up' };
  });
}
