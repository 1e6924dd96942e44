/**
 * Creates a separate check for each failing mount, unit or container (an "item") that a check with a pattern
 * finds, so that each failure is its own problem. For example, when the check `units` (`os_service: "*"`)
 * finds that nginx has failed, the check `units:nginx.service` is added. That check is removed again when
 * nginx passes, so healthy items take no room in the catalog.
 */

import { createHash } from 'node:crypto';
import { causeWith } from '../../checks/findings.ts';
import type { RunReport } from '../../checks/reports.ts';
import type { CheckRunner } from '../../checks/runner.ts';
import type { ItemResult } from '../../checks/types/check-type.ts';
import { failingItemsMax } from '../../checks/types/items.ts';
import { type Dependency, dependenciesOf } from '../../proto/schema/check-labels.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import { failedNodesOf, itemDependencies, type KubernetesNode } from '../../proto/schema/kubernetes-nodes.ts';
import { checkIdLengthMax, cutToLength } from '../../proto/schema/limits.ts';
import { dependenciesOfListener } from './listener-dependencies.ts';
import type { LocalState } from './local-state.ts';

export interface ItemChecksPorts {
  readonly state: Pick<LocalState, 'check' | 'ownChecks'>;
  readonly runner: CheckRunner;
  /** Adds a check to the checks that the agent reports to the servers, or updates its definition there. */
  putRow(definition: CheckDefinition): void;
  /** Removes a check from the runner and from the checks that the agent reports. */
  remove(id: string): void;
}

/**
 * Number of characters that are reserved at the end of a generated check id. The suffix holds a hash if a
 * long name was shortened, and a number if the id is already taken.
 */
const idSuffixLengthMax = 32;

export class ItemChecks {
  readonly #ports: ItemChecksPorts;
  /**
   * The ids of the checks that were created for failing mounts, units or containers, by the id of the check
   * whose pattern found them.
   */
  readonly #idsOf = new Map<string, Set<string>>();
  /**
   * The ids of the checks with a pattern that have completed a first search for their mounts, units or
   * containers since the check was added or the agent started.
   */
  readonly #listed = new Set<string>();

  constructor(ports: ItemChecksPorts) {
    this.#ports = ports;
    for (const { id, definition } of ports.state.ownChecks()) {
      if (definition.ItemOf !== undefined) this.#add(definition.ItemOf, id);
    }
  }

  /**
   * Updates the checks of failing items (mounts, units or containers) for a new definition of the check that
   * found them. The items keep their status until the next run, unless the new definition has another type or
   * service, or no pattern; then they are removed. Call this method before any check is added or replaced,
   * also when the agent starts.
   */
  define(parent: CheckDefinition): void {
    const { state, runner, putRow } = this.#ports;
    // If a generated check for an item already has the id of this check, remove the generated check. The item
    // gets another id in the next run.
    const owner = state.check(parent.id)?.definition.ItemOf ?? runner.view(parent.id)?.definition.itemOf;
    if (owner !== undefined) this.#remove(owner, parent.id);
    for (const id of this.#idsOf.get(parent.id) ?? []) {
      // Look for the item's check in both places. The agent's state has it only after its failure is
      // confirmed, and the runner does not have it yet when the agent starts.
      const row = state.check(id);
      const running = runner.view(id)?.definition;
      const type = running?.spec.type ?? row?.type;
      const serviceId = running?.serviceId ?? row?.serviceId;
      const hasItems = 'pattern' in parent.spec || parent.spec.type === 'memory';
      if (hasItems && type === parent.spec.type && serviceId === parent.serviceId) {
        const startPeriodMs = running ? running.startPeriodMs : row?.definition.StartPeriodMs;
        const before = running?.dependsOn ?? dependenciesOf(row);
        // When the agent starts, the checks that connect to a listener may not be defined yet.
        const dependsOn =
          type === 'listeners' ? before : this.#dependenciesOf(parent, id, failedNodesOf(before));
        const definition = itemDefinition(parent, id, startPeriodMs, dependsOn);
        if (row !== undefined) putRow(definition);
        runner.put(definition);
      } else this.#remove(parent.id, id);
    }
  }

  /**
   * Removes the checks of all failing mounts, units or containers that the check `parentId` has found. Called
   * when that check is removed.
   */
  removeAllOf(parentId: string): void {
    for (const id of this.#idsOf.get(parentId) ?? []) this.#remove(parentId, id);
    this.#listed.delete(parentId);
  }

  /**
   * Adds, updates and removes the checks of failing items after a run of a check with a pattern. If the run
   * could not list its items, they all keep their status.
   */
  receive(report: RunReport): void {
    const { runner } = this.#ports;
    const { definition: parent, result } = report;
    if (result.items === undefined) return;
    const known = new Set(this.#idsOf.get(parent.id));
    // A passing item matters only if it may be one that has failed before.
    const items = known.size > 0 ? result.items : result.items.filter(({ status }) => status !== 'passing');
    const found = new Map(items.map((item) => [this.#idOf(parent.id, item.name), item]));
    for (const id of known) if (!found.has(id)) this.#remove(parent.id, id);

    const failing = [...found].filter(([, item]) => item.status !== 'passing').map(([id]) => id);
    const newWithRoom = (ids: readonly string[]): string[] => {
      const added = ids.filter((id) => !known.has(id));
      return added.slice(0, Math.max(0, failingItemsMax - (ids.length - added.length)));
    };
    // Warnings, such as those of old failed Jobs, must not keep a critical item from being reported.
    const critical = failing.filter((id) => found.get(id)!.status === 'critical');
    // Give failing items a start period only in the first run, when they may still be starting, as after a
    // reboot. An item that fails later is notified at once.
    const startPeriodMs = this.#listed.has(parent.id) ? 0 : parent.startPeriodMs;
    this.#listed.add(parent.id);
    for (const id of new Set([...newWithRoom(failing), ...newWithRoom(critical)])) {
      this.#add(parent.id, id);
      runner.put(
        itemDefinition(
          parent,
          id,
          startPeriodMs,
          this.#dependenciesOf(parent, id, found.get(id)!.failedNodes),
        ),
      );
      // Begin as passing, so that `failures_before_critical` applies to the first failure too.
      runner.setStatus(id, 'passing', '', 'check');
    }

    for (const id of this.#idsOf.get(parent.id) ?? []) {
      this.#updateDependencies(parent, id, found.get(id)!);
      runner.recordRun(id, { ...report, result: this.#resultToRecord(id, found.get(id)!) });
      const view = runner.view(id);
      if (view?.status === 'passing' && view.result === 'passing') this.#remove(parent.id, id);
    }
  }

  /** An inconclusive result would keep the old output, which may blame a node that has returned. */
  #resultToRecord(id: string, item: ItemResult): ItemResult {
    const view = this.#ports.runner.view(id);
    const status = view?.status;
    const isFailing = status === 'warning' || status === 'critical';
    return item.replacesOutput && isFailing && view?.result === status
      ? { ...item, status, isInconclusive: false, resultCause: causeWith(['undecided']) }
      : item;
  }

  /** The cause of a failure can change while its status stays the same. */
  #updateDependencies(parent: CheckDefinition, id: string, { status, failedNodes }: ItemResult): void {
    const { state, runner, putRow } = this.#ports;
    const before = runner.view(id)?.definition;
    if (before === undefined || status === 'passing') return;
    const definition = itemDefinition(
      parent,
      id,
      before.startPeriodMs,
      this.#dependenciesOf(parent, id, failedNodes),
    );
    if (JSON.stringify(definition.dependsOn) === JSON.stringify(before.dependsOn)) return;
    if (state.check(id) !== undefined) putRow(definition);
    runner.put(definition);
  }

  /** Returns what the check of an item depends on, or [] if that is the same as for its parent. */
  #dependenciesOf(parent: CheckDefinition, id: string, failedNodes: readonly KubernetesNode[] = []) {
    const name = id.slice(parent.id.length + 1);
    if (failedNodes.length > 0) return itemDependencies(parent, { name, failedNodes });
    if (parent.spec.type !== 'listeners') return [];
    const checks = this.#ports.runner.views().map(({ definition }) => definition);
    return [...(parent.dependsOn ?? []), ...dependenciesOfListener(name, checks)];
  }

  /** Finds the result of the item check `id` among the items that a run of the check `parentId` returned. */
  find(parentId: string, id: string, items: readonly ItemResult[] = []): ItemResult | undefined {
    return items.find(({ name }) => this.#idOf(parentId, name) === id);
  }

  /**
   * Returns the id for the check of an item, `PARENT:NAME`, such as `units:nginx.service`. If another check
   * already has this id, a number is appended, so that the failure of the item is still reported.
   */
  #idOf(parentId: string, name: string): string {
    const wanted = shortened(`${parentId}:${name}`);
    let id = wanted;
    for (let number = 2; this.#isTaken(parentId, id); number++) id = `${wanted}:${number}`;
    return id;
  }

  #isTaken(parentId: string, id: string): boolean {
    const definition = this.#ports.runner.view(id)?.definition;
    return definition !== undefined && definition.itemOf !== parentId;
  }

  #add(parentId: string, id: string): void {
    this.#idsOf.getOrInsertComputed(parentId, () => new Set()).add(id);
  }

  #remove(parentId: string, id: string): void {
    const ids = this.#idsOf.get(parentId);
    ids?.delete(id);
    if (ids?.size === 0) this.#idsOf.delete(parentId);
    this.#ports.remove(id);
  }
}

/**
 * Returns the definition for the check of a failing mount, unit or container. It inherits the thresholds,
 * labels, dependencies and service of the check whose pattern found the item.
 */
function itemDefinition(
  { startPeriodMs: _ofParent, ...parent }: CheckDefinition,
  id: string,
  startPeriodMs: number | undefined,
  dependsOn: readonly Dependency[],
): CheckDefinition {
  const name = id.slice(parent.id.length + 1);
  return {
    ...parent,
    id,
    name: cutToLength(`${parent.name}: ${name}`, checkIdLengthMax),
    initialStatus: null,
    itemOf: parent.id,
    // The only item of a `memory` check is about the past.
    ...(parent.spec.type === 'memory' && { affectsDiscovery: false }),
    ...(dependsOn.length > 0 && { dependsOn }),
    ...(startPeriodMs !== undefined && { startPeriodMs }),
  };
}

/**
 * Shortens a check id that is too long for the servers, for example because of a long mount path. An appended
 * hash keeps the id unique.
 */
function shortened(id: string): string {
  const lengthMax = checkIdLengthMax - idSuffixLengthMax;
  if (id.length <= lengthMax) return id;
  const start = Buffer.from(id.slice(0, lengthMax)).toString();
  return `${start}…${createHash('sha256').update(id).digest('hex').slice(0, 16)}`;
}
