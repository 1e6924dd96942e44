/**
 * Servers and client agents for programs that use keys and sessions. As in production, the programs talk to
 * client agents.
 */
import { type TestAgent, TestFleet } from '../../e2e/agents.ts';

export class Cluster {
  readonly fleet: TestFleet;
  readonly servers: readonly TestAgent[];
  readonly clients: TestAgent[] = [];

  private constructor(fleet: TestFleet, servers: readonly TestAgent[]) {
    this.fleet = fleet;
    this.servers = servers;
  }

  static async start(servers: number, clients: number): Promise<Cluster> {
    const fleet = await TestFleet.create();
    try {
      const cluster = new Cluster(fleet, await fleet.startServers(servers));
      const join = cluster.servers.flatMap(({ gossip }) => ['--join', gossip]);
      for (let number = 1; number <= clients; number++) {
        cluster.clients.push(await fleet.start(`client-${number}`, join));
      }
      await cluster.untilHealthy();
      return cluster;
    } catch (error) {
      await fleet.stop();
      throw error;
    }
  }

  get client(): TestAgent {
    return this.clients[0]!;
  }

  /** Resolves when all servers vote and every agent can create a session. */
  async untilHealthy(): Promise<void> {
    await this.fleet.until(
      'all servers vote',
      async () => (await this.client.voters()) === this.servers.length,
    );
    for (const agent of this.fleet.agents) {
      await this.fleet.until(`${agent.name} is healthy`, async () => {
        const checks = await agent.get<{ CheckID: string; Status: string }[]>(
          `/v1/health/node/${agent.name}`,
        );
        return checks?.some(({ CheckID, Status }) => CheckID === 'serfHealth' && Status === 'passing');
      });
    }
  }

  /** Resolves when the event log has a `node.left` of this agent. */
  async untilLeft({ name }: TestAgent): Promise<void> {
    await this.fleet.until(`${name} has left`, async () => {
      const events = await this.servers[0]!.get<{ Node: string }[]>('/v1/events?after=0&kind=node.left');
      return events?.some(({ Node }) => Node === name);
    });
  }

  /** The names of all keys with this prefix. */
  async keys(prefix: string): Promise<string[]> {
    const { status, body } = await this.client.fetch('GET', `/v1/kv/${prefix}?keys`);
    return status === 404 ? [] : JSON.parse(body);
  }

  /** The session that holds the key. */
  async holder(key: string): Promise<string | undefined> {
    const [entry] = await this.fleet.until(`${key} can be read`, () =>
      this.client.get<{ Session?: string }[]>(`/v1/kv/${key}?consistent`),
    );
    return entry?.Session;
  }

  /** Kills the leader twice and then a follower. Each server starts again after `whileDown`. */
  async killServersInTurn(whileDown: () => Promise<unknown>): Promise<void> {
    for (const isLeader of [true, true, false]) {
      const leader = await this.fleet.until(
        'there is a leader',
        async () => (await this.client.get<string>('/v1/status/leader')) || undefined,
      );
      const server = this.servers.find(({ ports }) => leader.endsWith(`:${ports.server}`) === isLeader)!;
      await server.process.kill();
      await whileDown();
      server.restart();
      await this.untilHealthy();
    }
  }
}
