/**
 * An index of the checks that decide the health of each node and its instances. With it, a change of one
 * check does not visit the passing checks of its node, which can be thousands. It is derived from the rows of
 * the catalog, so snapshots do not contain it.
 */
import { isMaintenanceId, isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../proto/schema/check-labels.ts';
import { type ByNode, deleteIn, setIn } from './by-node.ts';

const none: ReadonlyMap<string, CheckRow> = new Map();

export class NodeHealth {
  /** The checks that `notPassing` returns, by node and check id. */
  readonly #notPassing: ByNode<CheckRow> = new Map();
  /** The number of checks that `hasPassing` looks for, by node and service id. */
  readonly #passing: ByNode<number> = new Map();

  /**
   * Returns the checks of a node that are not passing, and its maintenance checks. The order differs between
   * servers.
   */
  notPassing(node: string): Iterable<CheckRow> {
    return this.#notPassing.get(node)?.values() ?? [];
  }

  notPassingById(node: string): ReadonlyMap<string, CheckRow> {
    return this.#notPassing.get(node) ?? none;
  }

  notPassingCount(node: string): number {
    return this.#notPassing.get(node)?.size ?? 0;
  }

  /**
   * Whether a passing check shows that an instance is up, or the node itself if `serviceId` is ''. Built-in
   * checks and checks that do not affect discovery do not show that.
   */
  hasPassing(node: string, serviceId: string): boolean {
    return this.#passing.get(node)?.has(serviceId) ?? false;
  }

  /**
   * Records a write of a check. `before` is undefined for a new check, and `after` for a removed check.
   * Returns false if the write cannot affect any health, such as a new output of a passing check.
   */
  replace(node: string, before: CheckRow | undefined, after: CheckRow | undefined): boolean {
    const wasCountedFor = countedFor(before);
    const isCountedFor = countedFor(after);
    if (isPassing(before) && isPassing(after) && wasCountedFor === isCountedFor) return false;
    if (isCountedFor !== undefined) this.#count(node, isCountedFor, 1);
    if (wasCountedFor !== undefined) this.#count(node, wasCountedFor, -1);
    if (after !== undefined && !isPassing(after)) setIn(this.#notPassing, node, after.id, after);
    else if (before !== undefined) deleteIn(this.#notPassing, node, before.id);
    return true;
  }

  #count(node: string, serviceId: string, step: 1 | -1): void {
    const count = (this.#passing.get(node)?.get(serviceId) ?? 0) + step;
    if (count === 0) deleteIn(this.#passing, node, serviceId);
    else setIn(this.#passing, node, serviceId, count);
  }
}

function isPassing(check: CheckRow | undefined): boolean {
  return check?.status === 'passing' && !isMaintenanceId(check.id);
}

/** Returns the service id for which `hasPassing` counts this check, or undefined. */
function countedFor(check: CheckRow | undefined): string | undefined {
  const isCounted = check?.status === 'passing' && !isReservedCheckId(check.id) && affectsDiscovery(check);
  return isCounted ? check.serviceId : undefined;
}
