import { expect, test } from 'vitest';
import { started } from './scenario.ts';

test('a remote host takes turns, and learns only the names of its site', async () => {
  const services = [{ name: 'pos', check: { tcp: 'drawer:80', interval: '10s' } }];
  const till = (site: string) => ({ site, services: ['pos'], file: { services } });
  const { cluster, system, run } = await started({
    servers: 1,
    hosts: { 'till-1': till('lisbon'), 'till-2': till('lisbon'), 'till-3': till('porto') },
  });
  system.devices.add('drawer');
  await run(20_000);
  const request = { id: 1, services: [''], reason: 'upgrade', durationMs: 600_000, turn: { onePer: '' } };
  const ask = async (name: string) => {
    const { works } = cluster.host(name).api!;
    works.report(request, 'waiting');
    await run(3_000);
    const { phase, detail } = works.report(request, 'waiting');
    return `${phase}: ${detail}`;
  };
  expect([await ask('till-1'), await ask('till-2'), await ask('till-3')]).toEqual([
    'ready: ',
    'waiting: till-1 has its turn (service pos)',
    'waiting: another host has its turn (service pos)',
  ]);
});
