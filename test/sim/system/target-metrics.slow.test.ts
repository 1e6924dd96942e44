/** What the leader has for Prometheus about the checks of targets, with whole agents in virtual time. */
import { expect, test } from 'vitest';
import { apply, callLeader, targetOf } from './applying.ts';
import { WholeSystem } from './cluster.ts';

test('each leader has the measurements of other agents, until the target is removed', async () => {
  const system = await WholeSystem.create({ seed: 'target metrics', servers: 3, agents: 1 });
  const wait = (ms: number) => system.clock.settleFor(ms);
  const scrape = async () => (await callLeader(system, 'catalog.targetMetrics', {})).checks;
  const port = { node: 'printer', check: 'port', service: '', durationMs: expect.any(Number), values: [] };
  system.start();
  await wait(10_000);
  await apply(system, { targets: [targetOf(system, 'printer', { from: { agents: 1 } })] });
  await wait(10_000);
  for (const server of system.servers) {
    if (!server.isLeader) system.transferLeadership(server);
    await wait(3_000);
    expect(await scrape()).toEqual([{ ...port, status: 'passing' }]);
  }
  system.devices.set('printer', false);
  await wait(20_000);
  expect(await scrape()).toEqual([{ ...port, status: 'critical' }]);
  await apply(system, { targets: [] }, true);
  expect(await scrape()).toEqual([]);
});
