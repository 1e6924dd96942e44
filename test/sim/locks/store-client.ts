/**
 * What the simulated clients of the store have in common: connections, and calls whose answers go to the
 * checkers.
 */
import { GossipServers } from '../../../agent/link/servers/gossip-servers.ts';
import type { ServerLink } from '../../../agent/link/servers/server-link.ts';
import { isExpected } from '../../../proto/errors.ts';
import type {
  KeyOperation,
  KeyQuery,
  KeyRow,
  ReadMode,
  Rpc,
  TransactionResult,
} from '../../../proto/rpc/rpc.ts';
import type { VirtualProcess } from '../machine/process.ts';
import type { SeededRandom } from '../machine/random.ts';
import { Caller, rpcPort } from '../raft/caller.ts';
import { certainFailures } from '../raft/client.ts';
import type { Client, RaftCluster } from '../raft/cluster.ts';
import type { StoreObserver } from './store-observer.ts';

/** Some are prefixes of others. */
export const dataKeys = ['a', 'a/1', 'a/2', 'ab', 'b/1', 'b/2'];
/** Nobody deletes them, since that would take the lock from its holder. */
export const lockKeys = ['lock/1', 'lock/2'];

export abstract class StoreClient implements Client {
  readonly name: string;
  protected readonly cluster: RaftCluster;
  protected readonly observer: StoreObserver;
  protected readonly random: SeededRandom;
  protected readonly process: VirtualProcess;
  protected isStopped = false;
  readonly #caller: Caller;
  /** Half of the clients use the link of an agent, which repeats some calls. */
  readonly #link: ServerLink | null;
  #values = 0;

  constructor(name: string, cluster: RaftCluster, observer: StoreObserver) {
    this.name = name;
    this.cluster = cluster;
    this.observer = observer;
    this.random = cluster.random.fork(name);
    this.#caller = new Caller(cluster.system, name);
    this.process = this.#caller.process;
    this.#link = this.random.chance(0.5)
      ? new GossipServers({
          clock: this.process,
          random: this.random.fork('pool'),
          connect: (address, signal) => this.#caller.connect(address, signal),
          servers: () =>
            cluster.servers
              .filter(({ id }) => id !== '')
              .map(({ id, name, host }) => ({
                nodeId: id,
                name,
                address: { host: host.site, port: rpcPort },
              })),
          savedServers: () => [],
        }).link
      : null;
  }

  start(): void {
    this.#link?.connectNow();
    this.background(async () => {
      while (!this.isStopped) await this.round();
    });
  }

  stop(): void {
    this.isStopped = true;
  }

  abstract sendTo(site: string): void;

  /** Is repeated until the client stops. */
  protected abstract round(): Promise<void>;

  protected get nowMs(): number {
    return this.cluster.clock.nowMs();
  }

  protected background(run: () => Promise<unknown>): void {
    run().catch((error: unknown) => this.cluster.system.noteBug(this.name, error));
  }

  protected pause(fromMs: number, toMs: number): Promise<void> {
    return new Promise((resolve) => this.cluster.clock.after(this.random.between(fromMs, toMs), resolve));
  }

  /** Default: the link, or any server. */
  protected rpc(site?: string): Rpc {
    if (site === undefined && this.#link !== null) return this.#link;
    return this.#caller.at(site ?? this.random.pick(this.cluster.servers).host.site);
  }

  protected callOptions(): { timeoutMs: number } {
    return { timeoutMs: this.random.between(300, 5_000) };
  }

  /** Its value is unique, also if the verb does not use it. */
  protected operation(verb: string, key: string, more: Partial<KeyOperation> = {}): KeyOperation {
    this.#values += 1;
    const value = `${this.name}x${this.#values}`;
    return { verb, key, value, flags: `${this.#values}`, index: 0, session: '', ...more };
  }

  /** Null after an error. */
  protected async write(operations: KeyOperation[], site?: string): Promise<TransactionResult | null> {
    const { observer } = this;
    try {
      const answer = await this.rpc(site).call('kv.write', { operations }, this.callOptions());
      observer.keys.writeAnswered(operations, answer);
      observer.count('writes');
      return answer;
    } catch (error) {
      if (!isExpected(error)) throw error;
      if (certainFailures.includes(error.code)) observer.keys.writeRefused(operations);
      else observer.count('unknown outcomes');
      return null;
    }
  }

  /** Null after an error. */
  protected async query(query: KeyQuery, mode: ReadMode, site?: string): Promise<readonly KeyRow[] | null> {
    const { keys } = this.observer;
    const since = mode === 'stale' ? 0 : keys.version;
    const params = { query, mode, maxStaleMs: null };
    const answer = await orNull(this.rpc(site).call('kv.query', params, this.callOptions()));
    if (answer === null) return null;
    keys.queried(since, query, answer.index, answer.rows.entries);
    this.observer.count('reads');
    return answer.rows.entries;
  }
}

/** Null after an expected error. */
export async function orNull<Answer>(call: Promise<Answer>): Promise<Answer | null> {
  try {
    return await call;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return null;
  }
}

export function randomQuery(random: SeededRandom): KeyQuery {
  return random.chance(0.5)
    ? { of: 'key', key: random.pick([...dataKeys, ...lockKeys]), separator: '' }
    : { of: 'tree', key: random.pick(['', 'a', 'a/', 'b/', 'lock/']), separator: '' };
}
