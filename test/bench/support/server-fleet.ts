/** Real servers for a benchmark. Each has its own loopback address with the default ports. */
import { packagedCommand } from '../../launcher/command.ts';
import { Host } from '../../launcher/host.ts';
import { temporaryFolder, until } from './program.ts';

export class ServerFleet {
  readonly servers: Host[] = [];

  /** `net` is the third byte of the addresses. Resolves when all servers have the same leader. */
  static async start(net: number, count: number): Promise<ServerFleet> {
    const fleet = new ServerFleet();
    const join = [1, 2].flatMap((other) => ['--join', `127.0.${net}.${other}`]);
    for (let number = 1; number <= count; number++) {
      const address = `127.0.${net}.${number}`;
      const server = new Host(`server-${number}`, temporaryFolder(), {
        bind: address,
        client: address,
        command: packagedCommand(),
        output: 'show',
      });
      server.configure({ server: true, bootstrap_expect: count, log_level: 'error' });
      server.start([...server.flags, ...join]);
      fleet.servers.push(server);
    }
    await fleet.leader();
    return fleet;
  }

  /** The leader that all servers agree on. Waits until there is one. */
  async leader(): Promise<Host> {
    return until(
      'all servers have the same leader',
      async () => {
        const leaders = await Promise.all(
          this.servers.map((server) => server.get<string>('/v1/status/leader')),
        );
        const host = leaders[0]?.split(':')[0];
        if (!host || leaders.some((leader) => leader !== leaders[0])) return undefined;
        return this.servers.find(({ address }) => address === host);
      },
      60_000,
    );
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map(({ agent }) => agent!.kill()));
  }
}
