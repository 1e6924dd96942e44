/** Reads what DNS answers need from the catalog. */
import { isExpected } from '../../proto/errors.ts';
import type { CatalogRows } from '../../proto/rpc.ts';
import type { CheckRow } from '../../proto/schema/catalog.ts';
import { discoveryStatus, type PendingStatus } from '../../proto/schema/consul-status.ts';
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
  /** '' if the service has the address of its node. */
  readonly address: string;
  readonly port: number;
  /** In lower case. */
  readonly tags: readonly string[];
  readonly weight: number;
  readonly passing: boolean;
}

export interface CatalogReaderOptions extends ResultCacheOptions {
  pendingStatus(): PendingStatus;
}

/** The list of all nodes is not read again for this time if that failed, or if it is too long to keep. */
const nodeListPauseMs = { failed: 5_000, tooLong: 600_000 };

export class CatalogReader {
  readonly #options: CatalogReaderOptions;
  readonly #cache: ResultCache;
  readonly #unknownNodes: QueryRate;
  /** Names in lower case and ids of all nodes, while queries for unknown nodes are frequent. */
  #nodeList: { readonly keys: ReadonlySet<string>; readonly lease: Lease } | null = null;
  #nodeListPausedUntilMs = 0;

  constructor(options: CatalogReaderOptions) {
    this.#options = options;
    this.#cache = new ResultCache(options);
    this.#unknownNodes = new QueryRate(options.clock);
  }

  /** Whether an answer that was made from the read with this lease may be given again. */
  reuse(lease: Lease): boolean {
    return this.#cache.reuse(lease);
  }

  /** Instances with any status but critical, in the order of the catalog. */
  service(name: string): Promise<Read<Instance>> {
    const pending = this.#options.pendingStatus();
    return this.#cache.read(`service ${pending} ${name}`, { of: 'service', name }, (rows) =>
      instancesOf(rows, pending),
    );
  }

  /** The node, or nothing. `node` is a name or id in lower case. */
  async node(node: string): Promise<Read<NodeRecord>> {
    const { allowStale } = this.#options.settings();
    const list = this.#nodeList;
    if (allowStale && list !== null && !list.keys.has(node) && this.reuse(list.lease)) {
      this.#unknownNodes.add();
      return { items: [], current: true };
    }
    const read = await this.#cache.read(`node ${node}`, { of: 'node', node }, ({ nodes }) =>
      nodes.map(({ name, address, meta }) => ({ name, address, meta: meta ?? {} })),
    );
    if (allowStale && read.items.length === 0 && this.#unknownNodes.add()) void this.#readNodeList();
    return read;
  }

  /** Names without the domain of the nodes and services with this address: `web-1.node.dc1`. */
  namesOf(address: string, datacenter: string): Promise<Read<string>> {
    return this.#cache.read(`address ${address}`, { of: 'address', address }, ({ nodes, services }) => [
      ...nodes.map(({ name }) => `${name}.node.${datacenter}`),
      ...new Set(services.map(({ name }) => `${name}.service.${datacenter}`)),
    ]);
  }

  /** No query waits for this. */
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
  const checksByNode = new Map<string, CheckRow[]>();
  for (const check of checks) {
    const others = checksByNode.get(check.node);
    if (others === undefined) checksByNode.set(check.node, [check]);
    else others.push(check);
  }
  return services.flatMap((service) => {
    const node = nodeByName.get(service.node);
    const statuses = (checksByNode.get(service.node) ?? [])
      .filter(({ serviceId }) => serviceId === '' || serviceId === service.id)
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
    };
  });
}
