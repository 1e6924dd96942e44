/** When the silences and maintenance of hosts and sites cover a whole service. */
import { expect, test } from 'vitest';
import { silence } from '../../commands.ts';
import { Scenario } from '../../scenario.ts';

/** Each host has an instance of `shop`, which needs two. */
function shopOn(hosts: Record<string, { site?: string }>): Scenario {
  const run = new Scenario({ receiver: 'ops', match: { kind: 'service' } });
  for (const [node, options] of Object.entries(hosts)) {
    run.fleet.addHost(node, options);
    run.instance('a', 'passing', node, { minPassing: 2 });
  }
  run.seconds(90);
  return run;
}

test.each([
  ['north', []],
  ['south', ['ops shop has too few healthy instances']],
])('a host of the site north is shut down in the closing hours of the site %s', (site, titles) => {
  const run = shopOn({ 'till-1': { site: 'north' }, 'till-2': { site: 'south' } });
  run.write(silence('closed', { labels: { site } }));
  run.shutDown('till-1');
  run.seconds(60);
  expect(run.titles()).toEqual(titles);
});

test.each([
  ['web-1', []],
  ['web-2', ['ops shop has too few healthy instances']],
])('web-1 reboots during the planned maintenance of %s', (node, titles) => {
  const run = shopOn({ 'web-1': {}, 'web-2': {} });
  const plan = { node, by: 'ann', reason: 'patches', untilWallMs: run.fsm.wallMs + 3_600_000 };
  run.write({ kind: 'maintenance.setPlanned', nodes: [plan] });
  run.shutDown('web-1');
  run.seconds(60);
  // The host joins first, and registers its service later.
  run.fleet.start('web-1');
  run.seconds(20);
  expect(run.titles()).toEqual(titles);
});

test('a host that silences its 100 failing checks does not hide the failed instance of another host', () => {
  const run = shopOn({ 'web-1': {}, 'web-2': {} });
  const own = silence('own', { node: 'web-1' });
  run.write({ ...own, host: 'web-1' } as typeof own);
  for (const status of ['passing', 'critical'] as const)
    for (let n = 0; n < 100; n++) run.check(`check-${n}`, { serviceId: 'a', status }, 'web-1');
  run.seconds(20);
  expect(run.titles()).toEqual([]);
  run.instance('a', 'critical', 'web-2', { minPassing: 2 });
  run.seconds(20);
  expect(run.titles()).toEqual(['ops shop is down']);
});
