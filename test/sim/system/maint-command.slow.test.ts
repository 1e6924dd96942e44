import { expect, test } from 'vitest';
import { webHosts } from './maint-command.ts';

test('three hosts take turns while the leader is killed again and again', async () => {
  const { system, caller, seconds, maintenanceOf } = await webHosts(3, 3);
  const callers = system.clients.map((host) => caller(host, { turn: { onePer: '' } }));
  const phases = callers.map(() => 'waiting');
  let killed = system.leader!;
  for (let second = 0; second < 600 && phases.some((phase) => phase !== 'ended'); second++) {
    for (const [at, { report }] of callers.entries()) {
      const next = ({ waiting: 'waiting', ready: 'running' } as const)[phases[at]!] ?? 'finished';
      phases[at] = report(next).phase;
    }
    // The first kill meets the first requests.
    if (second % 21 === 0) {
      killed = system.leader ?? killed;
      killed.end('kill');
    }
    if (second % 21 === 8) killed.start();
    expect(phases.filter((phase) => phase !== 'waiting' && phase !== 'ended').length).toBeLessThan(2);
    await seconds(1);
  }
  await seconds(20);
  expect(callers.map(({ report }) => report('finished'))).toMatchObject(
    callers.map(() => ({ phase: 'ended', detail: '', mayHaveTurn: false })),
  );
  for (const host of system.clients) expect(await maintenanceOf(host)).toEqual([]);
});

test('a server waits for a server that gossips, but cannot reach the leader', async () => {
  const { system, caller, seconds } = await webHosts(3, 0);
  const [cutOff, waiter] = system.servers.filter((host) => !host.isLeader);
  const heal = system.cut([cutOff!], system.servers, { traffic: ['rpc'] });
  await seconds(10);
  const { report } = caller(waiter!, { turn: { onePer: '' } });
  report('waiting');
  await seconds(3);
  expect(report('waiting').detail).toBe(`${cutOff!.name} is behind in Raft (a server)`);
  heal();
  await seconds(15);
  expect(report('waiting').phase).toBe('ready');
});
