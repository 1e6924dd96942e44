/**
 * Nodes, services and checks in memory. Rows are replaced and never changed in place, so a snapshot only copies references.
 * Only the state machine writes here.
 */
import { assert } from '../../proto/assert.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../proto/schema/catalog.ts';
import { Discovery } from './discovery.ts';
import { Indexes, statusTopic, topicOf } from './indexes.ts';
import { NodeRows } from './node-rows.ts';

/** Sorted names. */
export interface CatalogChanges {
  /** Their row, a service or a check was written. */
  readonly nodes: readonly string[];
  /** An instance has changed, or a check that keeps one out of service discovery. */
  readonly services: readonly string[];
}

export class Catalog {
  /** As of the last `takeChanges`. */
  readonly discovery = new Discovery();
  readonly #changedNodes = new Set<string>();
  readonly indexes = new Indexes();
  readonly #nodes = new Map<string, NodeRow>();
  readonly #nameOfId = new Map<string, string>();
  readonly #services = new NodeRows<ServiceRow>();
  readonly #checks = new NodeRows<CheckRow>();
  /** Service name → nodes that run it, with the number of instances. */
  readonly #hosts = new Map<string, Map<string, number>>();
  #sortedNames: readonly string[] | null = null;

  node(name: string): NodeRow | undefined {
    return this.#nodes.get(name);
  }

  /** Node ids are unique. External nodes without an id cannot be found this way. */
  nodeById(id: string): NodeRow | undefined {
    const name = this.#nameOfId.get(id);
    return name === undefined ? undefined : this.#nodes.get(name);
  }

  nodeIgnoringCase(name: string): NodeRow | undefined {
    const found = nameIgnoringCase(this.#nodes.keys(), name);
    return found === undefined ? undefined : this.#nodes.get(found);
  }

  /** All nodes, by name. */
  nodes(): NodeRow[] {
    return this.names().map((name) => this.#nodes.get(name)!);
  }

  /** Names of all nodes, sorted. */
  names(): readonly string[] {
    this.#sortedNames ??= [...this.#nodes.keys()].sort();
    return this.#sortedNames;
  }

  service(node: string, id: string): ServiceRow | undefined {
    return this.#services.get(node, id);
  }

  /** Services of one node, by id. */
  servicesOf(node: string): readonly ServiceRow[] {
    return this.#services.of(node);
  }

  check(node: string, id: string): CheckRow | undefined {
    return this.#checks.get(node, id);
  }

  /** Checks of one node, by id. */
  checksOf(node: string): readonly CheckRow[] {
    return this.#checks.of(node);
  }

  /** The name of a service as it was registered: this one, or one that differs only in case. */
  findServiceName(name: string): string {
    return this.#hosts.has(name) ? name : (nameIgnoringCase(this.#hosts.keys(), name) ?? name);
  }

  /** Names of the nodes that run an instance of this service, sorted. */
  nodesWithService(serviceName: string): string[] {
    return [...(this.#hosts.get(serviceName)?.keys() ?? [])].sort();
  }

  /** Updates `discovery`, and returns what has changed since the last call. */
  takeChanges(): CatalogChanges {
    const nodes = [...this.#changedNodes].sort();
    this.#changedNodes.clear();
    const services = nodes.flatMap((name) =>
      this.discovery.update(name, this.node(name), this.servicesOf(name), this.#checks.unsorted(name)),
    );
    return { nodes, services: [...new Set(services)].sort() };
  }

  putNode(row: NodeRow): void {
    const before = this.#nodes.get(row.name);
    if (before === undefined) this.#sortedNames = null;
    else if (before.id !== row.id) this.#removeId(before.id, row.modifyIndex);
    if (row.id !== '' && this.#nameOfId.get(row.id) !== row.name) {
      this.#nameOfId.set(row.id, row.name);
      // Queries by this node id now find the node.
      this.indexes.wake(topicOf('node', row.id));
      this.indexes.wake(topicOf('nodeChecks', row.id));
    }
    this.#nodes.set(row.name, row);
    this.#nodeChanged(row.name, row.modifyIndex);
    for (const name of this.#serviceNamesOf(row.name)) {
      this.indexes.change(topicOf('instances', name), row.modifyIndex);
      this.indexes.change(topicOf('health', name), row.modifyIndex);
    }
  }

  /** Stores the last applied revision of the node's journal. API clients do not see it, so no index changes. */
  advanceJournal(name: string, journalId: string, revision: number): void {
    const row = this.#nodes.get(name);
    assert(row !== undefined, () => `the journal of an unknown node ${name}`);
    this.#nodes.set(name, { ...row, journalId, revision });
  }

  /** Stores the incarnation that the leader last saw in gossip. No index changes. */
  noteIncarnation(name: string, incarnation: number): void {
    const row = this.#nodes.get(name);
    assert(row !== undefined, `the incarnation of an unknown node ${name}`);
    this.#nodes.set(name, { ...row, incarnation });
  }

  /** Removes a node with its services and checks. */
  removeNode(name: string, index: number): void {
    this.clearNode(name, index);
    const row = this.#nodes.get(name);
    if (row === undefined) return;
    this.#removeId(row.id, index);
    this.#nodes.delete(name);
    this.#sortedNames = null;
    this.#nodeChanged(name, index);
    this.indexes.change(topicOf('nodeChecks', name), index, false);
  }

  /** Removes all services and checks of a node. */
  clearNode(name: string, index: number): void {
    for (const check of this.#checks.of(name)) this.removeCheck(name, check.id, index);
    for (const service of this.#services.of(name)) this.removeService(name, service.id, index);
  }

  putService(row: ServiceRow): void {
    const before = this.#services.get(row.node, row.id);
    this.#services.put(row);
    if (before?.name !== row.name) {
      const hosts = this.#hosts.get(row.name) ?? new Map<string, number>();
      hosts.set(row.node, (hosts.get(row.node) ?? 0) + 1);
      this.#hosts.set(row.name, hosts);
      if (before !== undefined) this.#removeInstance(before, row.modifyIndex);
    }
    this.#serviceChanged(row, row.modifyIndex);
  }

  removeService(node: string, id: string, index: number): void {
    const row = this.#services.remove(node, id);
    if (row !== undefined) this.#removeInstance(row, index);
  }

  putCheck(row: CheckRow): void {
    const before = this.#checks.get(row.node, row.id);
    this.#checks.put(row);
    const hadOtherTopics =
      before !== undefined && (before.status !== row.status || before.serviceName !== row.serviceName);
    if (hadOtherTopics) this.#checkChanged(before, row.modifyIndex);
    this.#checkChanged(row, row.modifyIndex);
  }

  removeCheck(node: string, id: string, index: number): void {
    const row = this.#checks.remove(node, id);
    if (row !== undefined) this.#checkChanged(row, index);
  }

  #nodeChanged(name: string, index: number): void {
    this.#changedNodes.add(name);
    this.indexes.change('nodes', index);
    this.indexes.change(topicOf('node', name), index, this.#nodes.has(name));
  }

  /** Queries by this node id find nothing any more. */
  #removeId(id: string, index: number): void {
    if (id === '') return;
    this.#nameOfId.delete(id);
    this.indexes.change(topicOf('node', id), index, false);
    this.indexes.change(topicOf('nodeChecks', id), index, false);
  }

  #serviceChanged({ node, name }: ServiceRow, index: number): void {
    const exists = this.#hosts.has(name);
    this.#changedNodes.add(node);
    this.indexes.change('services', index);
    this.indexes.change(topicOf('node', node), index, this.#nodes.has(node));
    this.indexes.change(topicOf('instances', name), index, exists);
    this.indexes.change(topicOf('health', name), index, exists);
    if (!exists) this.indexes.change(topicOf('serviceChecks', name), index, false);
  }

  #checkChanged({ node, serviceName, status }: CheckRow, index: number): void {
    const row = this.#nodes.get(node);
    this.#changedNodes.add(node);
    this.indexes.change('checks', index);
    this.indexes.change(statusTopic(status), index);
    this.indexes.change(topicOf('nodeChecks', node), index, row !== undefined);
    // A node that left is listed only while it has checks.
    if (row?.state === 'left') this.#nodeChanged(node, index);
    if (serviceName !== '') {
      const exists = this.#hosts.has(serviceName);
      this.indexes.change(topicOf('serviceChecks', serviceName), index, exists);
      this.indexes.change(topicOf('health', serviceName), index, exists);
    } else {
      for (const name of this.#serviceNamesOf(node)) this.indexes.change(topicOf('health', name), index);
    }
  }

  #serviceNamesOf(node: string): ReadonlySet<string> {
    return new Set(this.#services.of(node).map(({ name }) => name));
  }

  #removeInstance(row: ServiceRow, index: number): void {
    const hosts = this.#hosts.get(row.name);
    const left = (hosts?.get(row.node) ?? 0) - 1;
    assert(hosts !== undefined && left >= 0, `instance ${row.node}/${row.id} of ${row.name} was not counted`);
    if (left > 0) hosts.set(row.node, left);
    else hosts.delete(row.node);
    if (hosts.size === 0) this.#hosts.delete(row.name);
    this.#serviceChanged(row, index);
  }
}

function nameIgnoringCase(names: Iterable<string>, wanted: string): string | undefined {
  const lower = wanted.toLowerCase();
  for (const name of names) if (name.length === wanted.length && name.toLowerCase() === lower) return name;
  return undefined;
}
