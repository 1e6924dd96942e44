/**
 * Nodes, services and checks in memory. Rows are replaced and never changed in place, so a snapshot only
 * copies references. Only the state machine writes here.
 */

import { assert } from '../../../proto/assert.ts';
import type { ServiceName } from '../../../proto/rpc/rpc.ts';
import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../../proto/schema/catalog.ts';
import { Discovery } from './discovery.ts';
import { Indexes, statusTopic, topicOf } from './indexes.ts';
import { InstanceLabels } from './instance-labels.ts';
import { Lookups } from './lookups.ts';
import { NodeHealth } from './node-health.ts';
import { NodeRows } from './node-rows.ts';
import { RowGroups } from './row-groups.ts';
import { ServiceNames, type ServiceTags } from './service-names.ts';
import { shareFields } from './shared-values.ts';

/** The nodes and services that have changed in the catalog, as sorted names. */
export interface CatalogChanges {
  /**
   * The nodes whose own row, or one of whose services or checks, was written. A passing check that stays
   * passing counts only if its service or its effect on service discovery has changed, because no table reads
   * anything else of it.
   */
  readonly nodes: readonly string[];
  /**
   * Those of `nodes` whose own row, services or maintenance mode was written, and not only ordinary checks.
   */
  readonly nodeSettings: readonly string[];
  /**
   * The services in which something has changed that matters to service discovery: an instance, or a failing
   * check that excludes an instance.
   */
  readonly services: readonly string[];
  /** The sites from which a host was removed. */
  readonly formerSites: readonly string[];
}

/**
 * The fields whose values many hosts have in common. Only new rows share them, because a changed row keeps
 * most of its values.
 */
const commonFields = {
  node: ['datacenter', 'taggedAddresses', 'meta', 'settings', 'remote', 'state'],
  service: ['id', 'name', 'tags', 'meta', 'taggedAddresses', 'weights'],
  check: ['id', 'name', 'notes', 'status', 'serviceId', 'serviceName', 'serviceTags', 'type', 'definition'],
} as const;

const noChanges: CatalogChanges = { nodes: [], nodeSettings: [], services: [], formerSites: [] };

export class Catalog {
  /** Which instances are in service discovery, as of the last call of `takeChanges`. */
  readonly discovery = new Discovery();
  readonly instanceLabels = new InstanceLabels();
  /** The titles of removed nodes by name, oldest first. */
  readonly removedTitles = new Map<string, string>();
  readonly #changedNodes = new Set<string>();
  readonly #changedSettings = new Set<string>();
  readonly #formerSites = new Set<string>();
  readonly indexes = new Indexes();
  readonly #nodes = new Map<string, NodeRow>();
  readonly #nameOfId = new Map<string, string>();
  readonly #services = new NodeRows<ServiceRow>();
  readonly #checks = new NodeRows<CheckRow>();
  readonly #serviceChecks = new RowGroups(this.#checks, ({ serviceId }) => serviceId);
  readonly #instances = new RowGroups(this.#services, ({ name }) => name);
  /** The node and the index of the last change of a check that belongs to no service. */
  #lastNodeCheck = { node: '', index: 0 };
  readonly nodeHealth = new NodeHealth();
  readonly lookups = new Lookups();
  readonly #serviceNames = new ServiceNames((name) => this.#tagsOf(name));
  #sortedNames: readonly string[] | null = null;

  get nodeCount(): number {
    return this.#nodes.size;
  }

  node(name: string): NodeRow | undefined {
    return this.#nodes.get(name);
  }

  /** Returns the title of a node, even if the node was removed. */
  titleOf(name: string): string | undefined {
    return this.#nodes.has(name) ? this.#nodes.get(name)!.title : this.removedTitles.get(name);
  }

  /** Finds a node by its unique id. External nodes without an id cannot be found this way. */
  nodeById(id: string): NodeRow | undefined {
    const name = this.#nameOfId.get(id);
    return name === undefined ? undefined : this.#nodes.get(name);
  }

  nodeIgnoringCase(name: string): NodeRow | undefined {
    const [found] = [...this.lookups.nodeName.nodes(name.toLowerCase()).keys()].sort();
    return found === undefined ? undefined : this.#nodes.get(found);
  }

  /** Returns all nodes, sorted by name. */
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

  /** Returns the services of one node, sorted by id. */
  servicesOf(node: string): readonly ServiceRow[] {
    return this.#services.of(node);
  }

  check(node: string, id: string): CheckRow | undefined {
    return this.#checks.get(node, id);
  }

  /** Returns the checks of one node, sorted by id. */
  checksOf(node: string): readonly CheckRow[] {
    return this.#checks.of(node);
  }

  /** Returns the checks of one service instance, sorted by id. */
  checksOfService(node: string, serviceId: string): CheckRow[] {
    return this.#serviceChecks.of(node, serviceId);
  }

  /**
   * Returns the checks of one node, or only those of one of its service instances. It is faster than
   * `checksOf` after a check was added or removed, but the order differs between servers.
   */
  unsortedChecksOf(node: string, serviceId?: string): Iterable<CheckRow> {
    return serviceId === undefined
      ? this.#checks.unsorted(node)
      : this.#serviceChecks.unsorted(node, serviceId);
  }

  /**
   * The number of rows that decide the health of a node: its services, and its checks that are not passing.
   */
  healthRowCount(node: string): number {
    return this.#services.count(node) + this.nodeHealth.notPassingCount(node);
  }

  /** Returns all services, sorted by node and id, for a snapshot. Later changes do not affect the result. */
  frozenServices(): Iterable<ServiceRow> {
    return this.#services.frozenRows(this.names());
  }

  /** Returns all checks, sorted by node and id, for a snapshot. Later changes do not affect the result. */
  frozenChecks(): Iterable<CheckRow> {
    return this.#checks.frozenRows(this.names());
  }

  /** The number of services and checks of one node, and their size in bytes. */
  sizeOf(node: string): { rows: number; services: number; bytes: number } {
    return {
      services: this.#services.count(node),
      rows: this.#services.count(node) + this.#checks.count(node),
      bytes: this.#services.bytes(node) + this.#checks.bytes(node),
    };
  }

  /**
   * Returns the spelling under which a service is registered: either `name` itself, or a name that differs
   * only in case.
   */
  findServiceName(name: string): string {
    return this.#serviceNames.find(name);
  }

  /**
   * Returns the services with their tags, sorted by name: all of them, or those among `names`. By default, the
   * tags of remote hosts are left out.
   */
  serviceNames(names?: readonly string[], allowsRemoteTag?: (tag: string) => boolean): ServiceName[] {
    return this.#serviceNames.list(names, allowsRemoteTag);
  }

  /** Names of the nodes that run an instance of this service, sorted. */
  nodesWithService(serviceName: string): string[] {
    return [...this.lookups.serviceName.nodes(serviceName).keys()].sort();
  }

  /** Updates `discovery`, and returns what has changed since the last call. */
  takeChanges(): CatalogChanges {
    if (this.#changedNodes.size === 0) return noChanges;
    const nodes = [...this.#changedNodes].sort();
    const nodeSettings = [...this.#changedSettings].sort();
    this.#changedNodes.clear();
    this.instanceLabels.endCommand();
    if (nodeSettings.length > 0) this.#changedSettings.clear();
    const services = new Set<string>();
    for (const name of nodes)
      this.discovery.update(
        name,
        this.node(name),
        this.servicesOf(name),
        this.nodeHealth.notPassingById(name),
        services,
      );
    const formerSites = [...this.#formerSites].sort();
    if (formerSites.length > 0) this.#formerSites.clear();
    return { nodes, nodeSettings, services: [...services].sort(), formerSites };
  }

  putNode(row: NodeRow): void {
    const before = this.#nodes.get(row.name);
    if (before === undefined) {
      this.#sortedNames = null;
      shareFields(row, commonFields.node);
    } else if (before.id !== row.id) this.#removeId(before.id, row.modifyIndex);
    if (row.id !== '' && this.#nameOfId.get(row.id) !== row.name) {
      this.#nameOfId.set(row.id, row.name);
      // Wake the blocking queries for this node id, which now find the node.
      this.indexes.wake(topicOf('node', row.id));
      this.indexes.wake(topicOf('nodeChecks', row.id));
    }
    this.#nodes.set(row.name, row);
    this.lookups.updateNode(row.name, before, row);
    if (before?.remote?.site && before.remote.site !== row.remote?.site)
      this.#formerSites.add(before.remote.site);
    this.#nodeChanged(row.name, row.modifyIndex);
    const affectsRoutes =
      before?.datacenter !== row.datacenter || before.state === 'left' || row.state === 'left';
    for (const name of this.#serviceNamesOf(row.name)) {
      if (!before?.remote !== !row.remote) this.#serviceNames.update(name, true);
      if (affectsRoutes) this.instanceLabels.serviceChanged(name);
      this.indexes.change(topicOf('instances', name), row.modifyIndex, true, row.name);
      this.indexes.change(topicOf('health', name), row.modifyIndex, true, row.name);
    }
  }

  /**
   * Stores the number (`revision`) of the last change that was applied from the agent's journal of changes.
   * API clients do not see this number, so no index is raised. Without `journalRuns`, the row keeps that
   * field as it is.
   */
  advanceJournal(
    name: string,
    journalId: string,
    revision: number,
    journalRuns?: NodeRow['journalRuns'],
  ): void {
    const row = this.#nodes.get(name);
    assert(row !== undefined, () => `the journal of an unknown node ${name}`);
    this.#nodes.set(name, {
      ...row,
      ...(journalRuns ? { journalId, revision, journalRuns } : { journalId, revision }),
    });
  }

  /**
   * Stores the incarnation that the leader last saw in gossip. This raises no index, so it wakes no blocking
   * query.
   */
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
    this.lookups.updateNode(name, row, undefined);
    if (row.remote?.site) this.#formerSites.add(row.remote.site);
    this.#sortedNames = null;
    this.#nodeChanged(name, index);
    this.indexes.change(topicOf('nodeChecks', name), index, false);
  }

  /** Removes all services and checks of a node. */
  clearNode(name: string, index: number): void {
    for (const { id } of this.#checks.of(name))
      this.#checkRemoved(this.#checks.remove(name, id, true)!, index);
    for (const service of this.#services.of(name)) this.removeService(name, service.id, index);
  }

  putService(row: ServiceRow): void {
    if (this.service(row.node, row.id) === undefined) this.#share(row, commonFields.service);
    const before = this.#services.put(row);
    this.lookups.updateService(row.node, before, row);
    this.#instances.replace(row.node, before, row);
    if (before !== undefined && before.name !== row.name) this.#removeInstance(before, row.modifyIndex);
    if (before?.name !== row.name || !hasSameTags(before, row)) this.#serviceNames.update(row.name, true);
    this.#serviceChanged(row, row.modifyIndex);
  }

  removeService(node: string, id: string, index: number): void {
    const row = this.#services.remove(node, id);
    this.lookups.updateService(node, row, undefined);
    this.#instances.replace(node, row, undefined);
    if (row !== undefined) this.#removeInstance(row, index);
  }

  putCheck(row: CheckRow): void {
    const { node, modifyIndex } = row;
    if (this.check(node, row.id) === undefined) this.#share(row, commonFields.check);
    const before = this.#checks.put(row);
    this.lookups.updateCheck(node, before, row);
    this.#serviceChecks.replace(node, before, row);
    if (before !== undefined && before.serviceName !== row.serviceName)
      this.#checkChanged(before, modifyIndex);
    else if (before !== undefined && before.status !== row.status)
      this.indexes.change(statusTopic(before.status), modifyIndex, true, node);
    this.#checkChanged(row, modifyIndex);
    this.instanceLabels.checkWritten(before, row);
    if (this.nodeHealth.replace(node, before, row)) this.#healthChanged(row);
  }

  removeCheck(node: string, id: string, index: number): void {
    const row = this.#checks.remove(node, id);
    if (row !== undefined) this.#checkRemoved(row, index);
  }

  #share<Row extends { node: string }>(row: Row, fields: ReadonlyArray<keyof Row>): void {
    row.node = this.node(row.node)?.name ?? row.node;
    shareFields(row, fields);
  }

  #checkRemoved(row: CheckRow, index: number): void {
    const { node } = row;
    this.lookups.updateCheck(node, row, undefined);
    this.#serviceChecks.replace(node, row, undefined);
    this.#checkChanged(row, index);
    this.nodeHealth.replace(node, row, undefined);
    this.instanceLabels.checkRemoved(row);
    this.#healthChanged(row);
  }

  #healthChanged({ node, id }: CheckRow): void {
    this.#changedNodes.add(node);
    if (isMaintenanceId(id)) this.#changedSettings.add(node);
  }

  #nodeChanged(name: string, index: number): void {
    this.#changedNodes.add(name);
    this.#changedSettings.add(name);
    this.indexes.change('nodes', index, true, name);
    this.indexes.change(topicOf('node', name), index, this.#nodes.has(name));
  }

  /** Removes a node id, and wakes the blocking queries for that id, which now find nothing. */
  #removeId(id: string, index: number): void {
    if (id === '') return;
    this.#nameOfId.delete(id);
    this.indexes.change(topicOf('node', id), index, false);
    this.indexes.change(topicOf('nodeChecks', id), index, false);
  }

  #serviceChanged({ node, name }: ServiceRow, index: number): void {
    const exists = this.#hasService(name);
    this.instanceLabels.serviceChanged(name, exists);
    this.#changedNodes.add(node);
    this.#changedSettings.add(node);
    this.indexes.change('services', index, true, name);
    this.indexes.change(topicOf('node', node), index, this.#nodes.has(node));
    // If the service runs on other nodes too, report that only this node's rows have changed. If this is the
    // service's first node, a query's whole result may change, because until now the query may have matched a
    // service whose name differs only in case.
    const key = this.lookups.serviceName.nodes(name).size > 1 ? node : undefined;
    this.indexes.change(topicOf('instances', name), index, exists, key);
    this.indexes.change(topicOf('health', name), index, exists, key);
    if (!exists) this.indexes.change(topicOf('serviceChecks', name), index, false);
  }

  /** Raises the indexes of the queries that read this check. */
  #checkChanged({ node, serviceName, status }: CheckRow, index: number): void {
    const row = this.#nodes.get(node);
    this.indexes.change('checks', index, true, node);
    this.indexes.change(statusTopic(status), index, true, node);
    this.indexes.change(topicOf('nodeChecks', node), index, row !== undefined);
    // A node that has left is listed only while it has checks, so changing its checks can change the list of
    // nodes.
    if (row?.state === 'left') this.#nodeChanged(node, index);
    if (serviceName !== '') {
      const exists = this.#hasService(serviceName);
      this.indexes.change(topicOf('serviceChecks', serviceName), index, exists, node);
      this.indexes.change(topicOf('health', serviceName), index, exists, node);
    } else if (this.#lastNodeCheck.index !== index || this.#lastNodeCheck.node !== node) {
      // Once for each command is enough, however many checks of the node it writes.
      this.#lastNodeCheck = { node, index };
      for (const name of this.#serviceNamesOf(node))
        this.indexes.change(topicOf('health', name), index, true, node);
    }
  }

  #serviceNamesOf(node: string): ReadonlySet<string> {
    return new Set(this.#services.of(node).map(({ name }) => name));
  }

  #hasService(name: string): boolean {
    return this.lookups.serviceName.count(name) > 0;
  }

  #tagsOf(serviceName: string): ServiceTags {
    const local = new Set<string>();
    const remote = new Set<string>();
    for (const node of this.nodesWithService(serviceName)) {
      const found = this.node(node)?.remote ? remote : local;
      for (const { tags } of this.#instances.of(node, serviceName)) {
        for (const tag of tags) found.add(tag);
      }
    }
    return { tags: [...local], remoteTags: [...remote].filter((tag) => !local.has(tag)) };
  }

  #removeInstance(row: ServiceRow, index: number): void {
    this.#serviceNames.update(row.name, this.#hasService(row.name));
    this.#serviceChanged(row, index);
  }
}

function hasSameTags({ tags: a }: ServiceRow, { tags: b }: ServiceRow): boolean {
  return a.length === b.length && a.every((tag, at) => tag === b[at]);
}

/**
 * Whether `row`, a node from another catalog, was created by `rollcall apply` and also exists in `catalog` as
 * the same kind of node (target or cron job).
 */
export function isAppliedNodeIn(catalog: Catalog, row: NodeRow | undefined): boolean {
  return row?.appliedAs !== undefined && catalog.node(row.name)?.appliedAs === row.appliedAs;
}
