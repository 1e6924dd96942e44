/**
 * Gives each failing item of a check with a pattern a check of its own, so that each failure is its own problem. For
 * example, when the check `units` (`os_service: "*"`) finds that nginx has failed, the check `units:nginx.service` is
 * added. It is removed again when nginx passes, so healthy items take no room in the catalog.
 */
import { createHash } from 'node:crypto';
import type { RunReport } from '../../checks/reports.ts';
import type { CheckRunner } from '../../checks/runner.ts';
import type { ItemResult } from '../../checks/types/check-type.ts';
import { failingItemsMax } from '../../checks/types/items.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import { checkIdLengthMax, cutToLength } from '../../proto/schema/limits.ts';
import type { LocalState } from './local-state.ts';

export interface ItemChecksPorts {
  readonly state: Pick<LocalState, 'check' | 'ownChecks'>;
  readonly runner: CheckRunner;
  /** Adds a check to the checks that the agent reports to the servers, or updates its definition there. */
  putRow(definition: CheckDefinition): void;
  /** Removes a check from the runner and from the checks that the agent reports. */
  remove(id: string): void;
}

/** Room in a check id for the digest of a long name, and for the number that avoids an id that is taken. */
const idSuffixLengthMax = 32;

export class ItemChecks {
  readonly #ports: ItemChecksPorts;
  /** The ids of the item checks, keyed by the id of the check with the pattern. */
  readonly #idsOf = new Map<string, Set<string>>();
  /** The ids of the checks with a pattern that have listed their items since they were added or the agent started. */
  readonly #listed = new Set<string>();

  constructor(ports: ItemChecksPorts) {
    this.#ports = ports;
    for (const { id, definition } of ports.state.ownChecks()) {
      if (definition.ItemOf !== undefined) this.#add(definition.ItemOf, id);
    }
  }

  /**
   * Call this before any check is added or replaced, also when the agent starts. The failing items of the check keep
   * their status until its next run, unless the new definition looks for something else.
   */
  define(parent: CheckDefinition): void {
    const { state, runner, putRow } = this.#ports;
    // A check that somebody has defined wins over an item with the same id. The item gets another id in its next run.
    const owner = state.check(parent.id)?.definition.ItemOf ?? runner.view(parent.id)?.definition.itemOf;
    if (owner !== undefined) this.#remove(owner, parent.id);
    for (const id of this.#idsOf.get(parent.id) ?? []) {
      // An item has no row until its failure is confirmed, and is not in the runner yet when the agent starts.
      const row = state.check(id);
      const running = runner.view(id)?.definition;
      const type = running?.spec.type ?? row?.type;
      const serviceId = running?.serviceId ?? row?.serviceId;
      if ('pattern' in parent.spec && type === parent.spec.type && serviceId === parent.serviceId) {
        const startPeriodMs = running ? running.startPeriodMs : row?.definition.StartPeriodMs;
        const definition = itemDefinition(parent, id, startPeriodMs);
        if (row !== undefined) putRow(definition);
        runner.put(definition);
      } else this.#remove(parent.id, id);
    }
  }

  /** Removes the items of a check that is being removed. */
  removeAllOf(parentId: string): void {
    for (const id of this.#idsOf.get(parentId) ?? []) this.#remove(parentId, id);
    this.#listed.delete(parentId);
  }

  /** Applies the result of a run to the items. If the run could not list the items, they all keep their status. */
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
    const added = failing.filter((id) => !known.has(id));
    const room = Math.max(0, failingItemsMax - (failing.length - added.length));
    // Only the first run can see items that are still starting, as after a reboot. A later failure is notified at once.
    const startPeriodMs = this.#listed.has(parent.id) ? 0 : parent.startPeriodMs;
    this.#listed.add(parent.id);
    for (const id of added.slice(0, room)) {
      this.#add(parent.id, id);
      runner.put(itemDefinition(parent, id, startPeriodMs));
      // Begin as passing, so that `failures_before_critical` applies to the first failure too.
      runner.setStatus(id, 'passing', '', 'check');
    }

    for (const id of this.#idsOf.get(parent.id) ?? []) {
      runner.recordRun(id, { ...report, result: found.get(id)! });
      const view = runner.view(id);
      if (view?.status === 'passing' && view.result === 'passing') this.#remove(parent.id, id);
    }
  }

  /** Finds the result of the item check `id` among the items that a run of the check `parentId` returned. */
  find(parentId: string, id: string, items: readonly ItemResult[] = []): ItemResult | undefined {
    return items.find(({ name }) => this.#idOf(parentId, name) === id);
  }

  /** Returns `PARENT:NAME`. If another check has this id, a number is appended, so that no check can hide an item. */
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
    this.#idsOf.set(parentId, (this.#idsOf.get(parentId) ?? new Set<string>()).add(id));
  }

  #remove(parentId: string, id: string): void {
    const ids = this.#idsOf.get(parentId);
    ids?.delete(id);
    if (ids?.size === 0) this.#idsOf.delete(parentId);
    this.#ports.remove(id);
  }
}

/** An item has the thresholds, labels, dependencies and service of the check that found it. */
function itemDefinition(
  { startPeriodMs: _ofParent, ...parent }: CheckDefinition,
  id: string,
  startPeriodMs: number | undefined,
): CheckDefinition {
  return {
    ...parent,
    id,
    name: cutToLength(`${parent.name}: ${id.slice(parent.id.length + 1)}`, checkIdLengthMax),
    initialStatus: null,
    itemOf: parent.id,
    ...(startPeriodMs !== undefined && { startPeriodMs }),
  };
}

/** Shortens an id that the servers would refuse, as a long mount path can cause. A digest keeps it unique. */
function shortened(id: string): string {
  const lengthMax = checkIdLengthMax - idSuffixLengthMax;
  if (id.length <= lengthMax) return id;
  const start = Buffer.from(id.slice(0, lengthMax)).toString();
  return `${start}…${createHash('sha256').update(id).digest('hex').slice(0, 16)}`;
}
