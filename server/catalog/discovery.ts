/**
 * Tracks which instances of each service are in service discovery. This is derived from the catalog, and only the nodes
 * that have changed are examined again.
 */
import { isMaintenanceId, isReservedServiceId } from '../../proto/schema/built-in-checks.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../proto/schema/catalog.ts';
import { discoveryStatus } from '../../proto/schema/consul-status.ts';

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

  /** Replaces the instances of a node. Returns the names of the services that may have changed. */
  update(
    name: string,
    node: NodeRow | undefined,
    services: readonly ServiceRow[],
    checks: Iterable<CheckRow>,
  ): string[] {
    const before = new Map(this.#ofNode.get(name)?.map((instance) => [instance.row, instance]));
    const found = node === undefined || node.state === 'left' ? [] : instancesOf(node, services, checks);
    const changed: string[] = [];
    const instances = found.map((instance) => {
      const known = before.get(instance.row);
      if (known !== undefined && hasSameBlockers(known, instance)) {
        before.delete(instance.row);
        return known;
      }
      this.#count(instance, 1);
      changed.push(instance.row.name);
      return instance;
    });
    for (const instance of before.values()) {
      this.#count(instance, -1);
      changed.push(instance.row.name);
    }
    if (instances.length === 0) this.#ofNode.delete(name);
    else this.#ofNode.set(name, instances);
    return changed;
  }

  #count(instance: Instance, step: 1 | -1): void {
    const { name, minPassing } = instance.row;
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

function instancesOf(node: NodeRow, services: readonly ServiceRow[], checks: Iterable<CheckRow>): Instance[] {
  const rows = services.filter(({ id }) => !isReservedServiceId(id));
  if (rows.length === 0) return [];
  const pending = node.settings?.pendingStatus ?? 'critical';
  const critical = [...checks].filter(
    (check) => check.status !== 'passing' && discoveryStatus(check, pending) === 'critical',
  );
  const byService = new Map<string, CheckRow[]>();
  for (const check of critical.sort((a, b) => (a.id < b.id ? -1 : 1))) {
    if (!byService.has(check.serviceId)) byService.set(check.serviceId, []);
    byService.get(check.serviceId)!.push(check);
  }
  return rows.map((row) => {
    const blockers = [...(byService.get('') ?? []), ...(byService.get(row.id) ?? [])];
    if (blockers.some(({ id }) => isMaintenanceId(id))) return { row, blockers, state: 'maintenance' };
    return { row, blockers, state: blockers.length === 0 ? 'up' : 'down' };
  });
}
