/** Reads what DNS answers need from the catalog. */
import { isExpected } from '../../../proto/errors.ts';
import type { CatalogRows } from '../../../proto/rpc/rpc.ts';
import { discoveryStatus, isForCommand, type PendingStatus } from '../../../proto/schema/consul-status.ts';
import { QueryRate } from './query-rate.ts';
import { itemsMax, type Lease, type Read, ResultCache, type ResultCacheOptions } from './result-cache.ts';

export interface NodeRecord {
  readonly name: string;
  readonly address: string;
  readonly meta: Readonly<Record<string, string>>;
}

/** An instance of a service that is not critical. */
export interface Instance {
  readonly id: string;
  readonly node: string;
  readonly nodeAddress: string;
  /** The service's own address; '' if it uses the address of its node. */
  readonly address: string;
  readonly port: number;
  /** The service's tags, in lower case. */
  readonly tags: readonly string[];
  readonly weight: number;
  readonly passing: boolean;
  /** Whether its host is in maintenance for a command. */
  readonly isInCommand: boolean;
}

export interface CatalogReaderOptions extends ResultCacheOptions {
  pendingStatus(): PendingStatus;
}

/**
 * How long to wait before reading the list of all nodes again, after a read failed or the list was too long
 * to cache.
 */
const nodeListPauseMs = { failed: 5_000, tooLong: 600_000 };

export class CatalogReader {
  readonly #options: CatalogReaderOptions;
  readonly #cache: ResultCache;
  readonly #unknownNodes: QueryRate;
  /**
   * The lower-case names and the ids of all nodes. The list is loaded when queries for unknown nodes are
   * frequent, so that those can be answered without asking a server.
   */
  #nodeList: { readonly keys: ReadonlySet<string>; readonly lease: Lease } | null = null;
  #nodeListPausedUntilMs = 0;

  constructor(options: CatalogReaderOptions) {
    this.#options = options;
    this.#cache = new ResultCache(options);
    this.#unknownNodes = new QueryRate(options.clock);
  }

  /**
   * Whether a cached DNS answer may be sent again. `lease` says until when the catalog data behind the answer
   * counts as up to date.
   */
  reuse(lease: Lease): boolean {
    return this.#cache.reuse(lease);
  }

  /** Returns the instances of a service that are not critical, in catalog order. */
  service(name: string): Promise<Read<Instance>> {
    const pending = this.#options.pendingStatus();
    return this.#cache.read(`service ${pending} ${name}`, { of: 'service', name, forDns: true }, (rows) =>
      instancesOf(rows, pending),
    );
  }

  /** Looks up a node by its lower-case name or id. The result has one item, or none for an unknown node. */
  async node(node: string): Promise<Read<NodeRecord>> {
    const { allowStale } = this.#options.settings();
    const list = this.#nodeList;
    if (allowStale && list !== null && !list.keys.has(node) && this.reuse(list.lease)) {
      this.#unknownNodes.add();
      return { items: [], current: true };
    }
    const read = await this.#cache.read(`node ${node}`, { of: 'node', node }, ({ nodes }) =>
      nodes
        .filter((row) => row.appliedAs !== 'sites')
        .map(({ name, address, meta }) => ({ name, address, meta: meta ?? {} })),
    );
    if (allowStale && read.items.length === 0 && this.#unknownNodes.add()) void this.#readNodeList();
    return read;
  }

  /**
   * Returns the DNS names of the nodes and services that have this address, without the domain, such as
   * `web-1.node.dc1`.
   */
  namesOf(address: string, datacenter: string): Promise<Read<string>> {
    return this.#cache.read(`address ${address}`, { of: 'address', address }, ({ nodes, services }) => [
      ...nodes.map(({ name }) => `${name}.node.${datacenter}`),
      ...new Set(services.map(({ name }) => `${name}.service.${datacenter}`)),
    ]);
  }

  /** Loads the list of all nodes in the background. No DNS query waits for it. */
  async #readNodeList(): Promise<void> {
    const { clock } = this.#options;
    if (clock.nowMs() < this.#nodeListPausedUntilMs) return;
    this.#nodeListPausedUntilMs = clock.nowMs() + nodeListPauseMs.failed;
    try {
      const { items, lease } = await this.#cache.read('nodes', { of: 'nodes' }, ({ nodes }) => [
        new Set(nodes.length > itemsMax ? [] : nodes.flatMap(({ name, id }) => [name.toLowerCase(), id])),
      ]);
      const keys = items[0]!;
      this.#nodeListPausedUntilMs = keys.size === 0 ? clock.nowMs() + nodeListPauseMs.tooLong : 0;
      if (keys.size > 0 && lease !== undefined) this.#nodeList = { keys, lease };
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
  }
}

function instancesOf({ nodes, services, checks }: CatalogRows, pending: PendingStatus): Instance[] {
  const nodeByName = new Map(nodes.map((node) => [node.name, node]));
  const checksByNode = Map.groupBy(checks, ({ node }) => node);
  return services.flatMap((service) => {
    const node = nodeByName.get(service.node);
    const ofNode = checksByNode.get(service.node) ?? [];
    const statuses = ofNode
      .filter((check) => (check.serviceId === '' || check.serviceId === service.id) && !isForCommand(check))
      .map((check) => discoveryStatus(check, pending));
    if (node === undefined || statuses.includes('critical')) return [];
    const passing = statuses.every((status) => status === 'passing');
    return {
      id: service.id,
      node: node.name,
      nodeAddress: node.address,
      address: service.address,
      port: service.port,
      tags: service.tags.map((tag) => tag.toLowerCase()),
      weight: passing ? service.weights.passing : service.weights.warning,
      passing,
      isInCommand: ofNode.some(isForCommand),
    };
  });
}
