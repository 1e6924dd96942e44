/** Real servers on a network that can be partitioned. */
import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { request } from 'undici';
import { expect } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { freePorts, type TestAgent, TestFleet, until } from '../agents.ts';
import { Partition } from './partition.ts';

/** Timeout for all servers to start and catch up, on a slow machine. */
export const convergeTimeoutMs = 150_000;

/** Response to a write. */
export interface WriteResult {
  /** HTTP status; 0 if the connection was lost. */
  readonly status: number;
  readonly text: string;
  /** Last offset of the event log after the write. */
  readonly offset: number;
}

/** Result of `writeUncommitted`. */
export interface UncommittedWrite {
  readonly old: TestAgent;
  readonly others: TestAgent[];
  /** Name and status of the written check, and the Idempotency-Key. */
  readonly tag: string;
  /** Response of the leader. */
  readonly first: Promise<WriteResult>;
}

export class RaftCluster {
  readonly fleet: TestFleet;
  readonly network = new Partition();
  readonly servers: TestAgent[] = [];

  private constructor(fleet: TestFleet) {
    this.fleet = fleet;
  }

  static async open(count: number, flags: readonly string[] = []): Promise<RaftCluster> {
    const cluster = new RaftCluster(await TestFleet.create());
    for (let number = 1; number <= count; number++) {
      const name = `server-${number}`;
      const ports = await freePorts();
      const host = await cluster.network.add(name, ports);
      const joins = number === 1 ? [] : ['--join', cluster.network.addressOf('server-1')];
      const server = await cluster.fleet.start(
        name,
        ['--server', '--bootstrap-expect', `${count}`, ...host.flags, ...joins, ...flags],
        ports,
        host.env,
      );
      cluster.servers.push(server);
    }
    await cluster.converge().catch(async (error: unknown) => {
      await cluster.close();
      throw error;
    });
    return cluster;
  }

  async close(): Promise<void> {
    await this.fleet.stop();
    this.network.close();
  }

  /** The server that is the leader of the highest term; undefined if there is none. */
  async leaderAmong(servers: readonly TestAgent[] = this.servers): Promise<TestAgent | undefined> {
    const found = await Promise.all(
      servers.map(async (server) => ({ server, raft: await this.raft(server) })),
    );
    const leaders = found.filter(({ raft }) => raft?.state === 'Leader');
    return leaders.sort((a, b) => Number(b.raft!.term) - Number(a.raft!.term))[0]?.server;
  }

  async leader(among?: readonly TestAgent[]): Promise<TestAgent> {
    return until('there is a leader', () => this.leaderAmong(among));
  }

  others(...those: readonly TestAgent[]): TestAgent[] {
    return this.servers.filter((server) => !those.includes(server));
  }

  /** The Raft status of a server; undefined if it does not respond. */
  async raft(server: TestAgent): Promise<Record<string, string> | undefined> {
    const self = await server.get<{ Stats: { raft: Record<string, string> } }>('/v1/agent/self');
    return self?.Stats.raft;
  }

  /**
   * Tries once to write a check with this name and status. Retries with the same status are applied only
   * once.
   */
  async write(server: TestAgent, status: string): Promise<WriteResult> {
    const body = {
      Node: 'ext',
      Address: '10.0.0.1',
      Check: { CheckID: status, Name: status, Status: status },
    };
    try {
      const answer = await request(`${server.url}/v1/catalog/register`, {
        method: 'PUT',
        headers: { 'idempotency-key': status },
        body: JSON.stringify(body),
      });
      const offset = Number(answer.headers['x-rollcall-offset'] ?? 0);
      return { status: answer.statusCode, text: await answer.body.text(), offset };
    } catch (error) {
      return { status: 0, text: String(error), offset: 0 };
    }
  }

  /** Retries a write until it succeeds. */
  writeUntilDone(server: TestAgent, status: string): Promise<WriteResult> {
    return until(`${status} is written`, async () => {
      const result = await this.write(server, status);
      return result.status === 200 && result;
    });
  }

  /** True if the Raft log on this server's disk contains the text, committed or not. */
  async hasEntryOnDisk(server: TestAgent, text: string): Promise<boolean> {
    const folder = join(server.folder, 'raft');
    const names = await readdir(folder).catch(() => []);
    const files = await Promise.all(
      names.map((name) => readFile(join(folder, name)).catch(() => Buffer.alloc(0))),
    );
    return files.some((bytes) => bytes.includes(text));
  }

  /**
   * Sends a write that cannot be committed, because `cut` partitions the network. `cut` returns the servers
   * that should have the write on disk. A leader without a majority steps down after two seconds; if that is
   * before the write arrives, it tries again.
   */
  async writeUncommitted(
    name: string,
    cut: (old: TestAgent, others: TestAgent[]) => TestAgent[],
  ): Promise<UncommittedWrite> {
    for (let attempt = 1; attempt <= 5; attempt++) {
      const old = await this.leader();
      const others = this.others(old);
      const tag = `${name}-${attempt}`;
      const holders = cut(old, others);
      const first = this.write(old, tag);
      const holding = until(
        `${tag} is on disk`,
        async () =>
          (await Promise.all(holders.map((server) => this.hasEntryOnDisk(server, tag)))).every(Boolean),
        5_000,
      );
      if (await holding.catch(() => false)) return { old, others, tag, first };
      await this.converge();
    }
    throw new Error(`${name}: the leader stepped down before the write, five times`);
  }

  async events(server: TestAgent): Promise<readonly HealthEvent[]> {
    const all: HealthEvent[] = [];
    for (;;) {
      const page = await server.get<HealthEvent[]>(
        `/v1/events?after=${all.at(-1)?.Offset ?? 0}&limit=1000&wait=0s`,
      );
      if (page === undefined || page.length === 0) return all;
      all.push(...page);
    }
  }

  /** How many times this write was applied, for each server. */
  async effectCounts(status: string): Promise<number[]> {
    const logs = await Promise.all(this.servers.map((server) => this.events(server)));
    return logs.map(
      (events) => events.filter(({ Check, Kind }) => Check === status && Kind === 'check.added').length,
    );
  }

  /**
   * Starts all servers, heals the network, and resolves when all have the same leader, log, events and
   * catalog.
   */
  async converge(): Promise<void> {
    this.network.heal();
    for (const server of this.servers) {
      server.process.signal('SIGCONT');
      if (!server.process.running) server.restart();
    }
    await this.fleet.until(
      'all servers have the same state',
      async () => {
        const states = await Promise.all(this.servers.map((server) => this.#state(server)));
        return states[0] !== '' && states.every((state) => state === states[0]);
      },
      convergeTimeoutMs,
    );
  }

  /** Raft status and last log lines of all servers, for error messages. */
  async describe(): Promise<string> {
    const parts = this.servers.map(async (server) => {
      const raft = JSON.stringify((await this.raft(server)) ?? null);
      return [
        `${server.name}: running=${server.process.running} ${raft}`,
        ...server.process.lines.slice(-15),
      ].join('\n');
    });
    return (await Promise.all(parts)).join('\n\n');
  }

  async #state(server: TestAgent): Promise<string> {
    const [raft, leader] = await Promise.all([this.raft(server), server.get<string>('/v1/status/leader')]);
    if (raft === undefined || !leader || raft.applied_index !== raft.commit_index) return '';
    const catalog = await server.get<{ Offset: number }>('/v1/events/snapshot?stale');
    const events = await this.events(server);
    if (catalog === undefined || events.at(-1)?.Offset !== catalog.Offset) return '';
    const digest = createHash('sha256')
      .update(JSON.stringify([catalog, events]))
      .digest('hex');
    return `${leader} ${raft.term} ${raft.last_log_index} ${digest}`;
  }

  /** Each of these writes was applied exactly once, on all servers. */
  async expectOnce(...statuses: readonly string[]): Promise<void> {
    for (const status of statuses) {
      expect(await this.effectCounts(status), status).toEqual(this.servers.map(() => 1));
    }
  }
}
