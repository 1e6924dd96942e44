import { expect, test } from 'vitest';
import { siteOf } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

test.each([true, false])(
  'a rolling restart leaves no agent without a server (direct: %s)',
  async (isDirect) => {
    const { cluster, system, run } = await started({ isDirect, clients: 3, hosts: siteOf('lisbon', 6) });
    let turn = 0;
    cluster.proxy.choose = (addresses) => {
      const open = addresses.filter((_, at) => system.servers[at]!.up);
      return open[turn++ % open.length]!;
    };
    const agents = [...cluster.remotes, ...system.hosts.slice(3)];
    const runUntil = async (isDone: () => boolean) => {
      for (let passedMs = 0; !isDone(); passedMs += 20) {
        expect(passedMs).toBeLessThan(4_000);
        await run(20);
        expect(agents.filter(({ api }) => !api?.linkStatus()?.used).map(({ name }) => name)).toEqual([]);
      }
    };
    for (const server of system.servers) {
      server.stop();
      await runUntil(() => !server.host.up);
      server.start();
      await runUntil(() => server.isReady);
      expect(server.api!.raftStatus()!.leader).not.toBe('');
    }
    await run(2 * minuteMs);
    expect(system.referenceLog.events.filter(({ Kind }) => Kind === 'node.failed')).toEqual([]);
  },
);

test('servers that stop together do not wait for their agents, and one that starts alone becomes ready', async () => {
  const { system, run } = await started({ clients: 3, hosts: siteOf('lisbon', 3) });
  for (const server of system.servers) server.stop();
  await run(5_000);
  expect(system.servers.filter(({ host }) => host.up)).toEqual([]);
  expect(system.timeline.join('\n')).not.toContain('moving the agents');
  const server = system.servers[0]!;
  server.start();
  await run(8_000);
  expect(server.isReady).toBe(false);
  await run(8_000);
  expect(server.isReady).toBe(true);
});
