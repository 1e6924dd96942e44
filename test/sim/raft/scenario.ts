/** A cluster without random faults, for tests that script the faults and writes. */
import { expect } from 'vitest';
import { type ErrorCode, isExpected } from '../../../proto/errors.ts';
import { valueCheck } from '../checkers/values.ts';
import { perfectLink } from '../machine/network.ts';
import { registration } from './client.ts';
import { RaftCluster } from './cluster.ts';
import type { Configuration } from './configuration.ts';
import { notConverged } from './convergence.ts';
import type { RaftServer } from './server.ts';

/** Answer or error of a write. */
export type WriteResult =
  { readonly index: number; readonly offset: number } | { readonly failed: ErrorCode };

const noFaults: Configuration = {
  servers: 5,
  agents: 0,
  subscribers: 0,
  safetyPhaseMs: 0,
  transitionEveryMs: 1_000,
  clients: 0,
  operationsPerSecond: 10,
  keys: 1,
  consensus: { tickMs: 100 },
  clockDrift: 0,
  diskSpread: 1,
  turnMs: 0,
  linkQuality: perfectLink,
  splitBatches: false,
  shortAppendShare: 0,
  compareStatesEvery: 10,
  faults: [],
  faultEveryMs: 1_000,
  firstFaultMs: 0,
  livenessPhase: 'allServers',
};

/** Maximum time for one step. */
const timeoutMs = 30_000;

export class Scenario {
  readonly cluster: RaftCluster;
  /** Values that were written. A repeated write counts once. */
  readonly #values = new Set<string>();

  private constructor(cluster: RaftCluster) {
    this.cluster = cluster;
  }

  /** Resolves when the cluster has converged. */
  static async open(seed: string, changes: Partial<Configuration> = {}): Promise<Scenario> {
    const scenario = new Scenario(await RaftCluster.create(seed, { ...noFaults, ...changes }));
    scenario.cluster.start();
    await scenario.until(() => notConverged(scenario.cluster, scenario.cluster.servers) === '');
    return scenario;
  }

  get servers(): readonly RaftServer[] {
    return this.cluster.servers;
  }

  /** Only while there is a leader. */
  get leader(): RaftServer {
    return this.cluster.leader!;
  }

  followers(leader: RaftServer = this.leader): RaftServer[] {
    return this.servers.filter((server) => server !== leader);
  }

  async advance(durationMs: number): Promise<void> {
    await this.cluster.clock.settleFor(durationMs);
    expect(this.cluster.violations.list).toEqual([]);
  }

  /** Waits for the condition. Resolves to the virtual milliseconds that it took. */
  async until(condition: () => boolean): Promise<number> {
    const { clock } = this.cluster;
    const fromMs = clock.nowMs();
    while (!condition()) {
      expect(clock.nowMs() - fromMs, notConverged(this.cluster, this.servers)).toBeLessThan(timeoutMs);
      await this.advance(20);
    }
    return clock.nowMs() - fromMs;
  }

  /** Sends a write to one server, with the value as its idempotency key. */
  write(at: RaftServer, value: string, key = 'ext-1'): Promise<WriteResult> {
    const idempotencyKey = { client: 'scenario', key: value };
    if (!this.#values.has(value)) this.cluster.values.invoked(value);
    this.#values.add(value);
    return this.cluster
      .clientOf(at)
      .call('catalog.write', { body: registration(key, value), idempotencyKey })
      .then(
        ({ index, offset }) => ({ index, offset }),
        (error: unknown) => {
          if (!isExpected(error)) throw error;
          return { failed: error.code };
        },
      );
  }

  async writeAndWait(at: RaftServer, value: string, key?: string): Promise<WriteResult> {
    return this.waitFor(this.write(at, value, key));
  }

  async waitFor<T>(work: Promise<T>): Promise<T> {
    let result: { readonly value: T } | null = null;
    void work.then((value) => {
      result = { value };
    });
    await this.until(() => result !== null);
    return result!.value;
  }

  async read(
    at: RaftServer,
    mode: 'default' | 'consistent' | 'stale',
    node = 'ext-1',
  ): Promise<string | null> {
    const query = { of: 'nodeChecks', node } as const;
    const call = this.cluster.clientOf(at).call('catalog.query', { query, mode, maxStaleMs: null });
    const answer = await this.waitFor(
      call.catch((error: unknown) => {
        if (!isExpected(error)) throw error;
        return { failed: error.code };
      }),
    );
    if ('failed' in answer) return answer.failed;
    return answer.rows.checks.find(({ id }) => id === valueCheck)?.status ?? null;
  }

  /** Partitions the servers. Clients still reach all of them. */
  split(...groups: readonly (readonly RaftServer[])[]): void {
    for (const group of groups) {
      for (const other of groups) {
        if (group === other) continue;
        for (const from of group) for (const to of other) this.cut(from, to);
      }
    }
  }

  /** Cuts the link in this direction. */
  cut(from: RaftServer, to: RaftServer): void {
    this.cluster.network.cut(from.host.site, to.host.site);
  }

  heal(): void {
    this.cluster.network.heal();
  }

  /** Number of events with this value. */
  countOf(value: string): number {
    return this.cluster.system.referenceLog.events.filter(({ To }) => To === value).length;
  }

  offsetOf(value: string): number | undefined {
    return this.cluster.system.referenceLog.events.find(({ To }) => To === value)?.Offset;
  }

  /** Whether the entry with this value is on the disk of the server, committed or not. */
  hasEntry(server: RaftServer, value: string): boolean {
    const { storage } = server.consensus!;
    const entries = storage.slice(storage.firstIndex(), storage.lastIndex() + 1, Number.MAX_SAFE_INTEGER);
    return Array.isArray(entries) && entries.some(({ data }) => Buffer.from(data).includes(value));
  }

  /** Ends all faults and waits until the cluster has converged. */
  async converge(): Promise<number> {
    this.heal();
    for (const server of this.servers) if (!server.host.up) server.start();
    return this.until(() => notConverged(this.cluster, this.servers) === '');
  }
}
