/**
 * Tracks changes of what routes read of service instances: their tags, metadata and datacenter, and the
 * labels of their checks. Snapshots contain none of this.
 */
import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import { type ByNode, setIn } from './by-node.ts';

export class InstanceLabels {
  readonly #versions = new Map<string, number>();
  #lastVersion = 0;
  readonly #removedChecks: ByNode<CheckRow> = new Map();

  /**
   * Returns a number that changes whenever the instances of the service may match other routes. It differs
   * between servers.
   */
  version(serviceName: string): number {
    return this.#versions.get(serviceName) ?? 0;
  }

  /**
   * Returns the check with the lowest id among those that the current command has removed from an instance.
   */
  firstRemovedCheck(node: string, serviceId: string): CheckRow | undefined {
    return this.#removedChecks.get(node)?.get(serviceId);
  }

  serviceChanged(name: string, exists = this.#versions.has(name)): void {
    if (exists) this.#versions.set(name, ++this.#lastVersion);
    else this.#versions.delete(name);
  }

  checkWritten(before: CheckRow | undefined, row: CheckRow): void {
    const isSame =
      before?.serviceId === row.serviceId &&
      before.serviceName === row.serviceName &&
      (row.serviceId === '' ||
        labelsOf(before) === labelsOf(row) ||
        JSON.stringify(labelsOf(before)) === JSON.stringify(labelsOf(row)));
    if (isSame) return;
    if (before !== undefined) this.serviceChanged(before.serviceName);
    this.serviceChanged(row.serviceName);
  }

  checkRemoved(row: CheckRow): void {
    if (row.serviceId === '' || isMaintenanceId(row.id)) return;
    this.serviceChanged(row.serviceName);
    const first = this.firstRemovedCheck(row.node, row.serviceId);
    if (first === undefined || row.id <= first.id) setIn(this.#removedChecks, row.node, row.serviceId, row);
  }

  endCommand(): void {
    if (this.#removedChecks.size > 0) this.#removedChecks.clear();
  }
}
