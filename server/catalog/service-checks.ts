import type { CheckRow } from '../../proto/schema/catalog.ts';
import { deleteIn, setIn } from './by-node.ts';
import type { NodeRows } from './node-rows.ts';

/**
 * Finds the checks of a service instance without reading all checks of its node each time, because one command can
 * write hundreds of services of a node with thousands of checks. To save memory, only the node that was asked for last
 * has an index.
 */
export class ServiceChecks {
  readonly #checks: NodeRows<CheckRow>;
  readonly #byService = new Map<string, Map<string, CheckRow>>();
  #node: string | null = null;

  constructor(checks: NodeRows<CheckRow>) {
    this.#checks = checks;
  }

  /** Returns the checks in an order that differs between servers. */
  of(node: string, serviceId: string): Iterable<CheckRow> {
    if (node !== this.#node) {
      this.#node = node;
      this.#byService.clear();
      for (const row of this.#checks.unsorted(node)) this.replace(node, undefined, row);
    }
    return this.#byService.get(serviceId)?.values() ?? [];
  }

  /** Call it for each check that is added, replaced or removed. */
  replace(node: string, before: CheckRow | undefined, after: CheckRow | undefined): void {
    if (node !== this.#node) return;
    if (before !== undefined && before.serviceId !== after?.serviceId)
      deleteIn(this.#byService, before.serviceId, before.id);
    if (after !== undefined) setIn(this.#byService, after.serviceId, after.id, after);
  }
}
