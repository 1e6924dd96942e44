/** When the failure of a check with `once_per_site` is notified. */
import { expect, test } from 'vitest';
import { webhook } from './cluster.ts';
import { minuteMs } from './scenario.ts';
import { member, startedSite } from './site-check.ts';

test('a failure of the check counts only if other hosts see it too, and ends if one host does not', async () => {
  const { observer, run, apps, failWeb, reader } = await startedSite();
  await failWeb();
  observer.mark();
  const first = reader().name;
  apps.isReadableFrom = (node) => node !== first;
  await run(minuteMs);
  expect(reader().name).not.toBe(first);
  expect(observer.everything()).toEqual([]);
  apps.isReadableFrom = () => false;
  await run(90_000);
  expect(observer.told()).toEqual(['firing prod/apps']);
  const last = reader().name;
  apps.isReadableFrom = (node) => node !== last;
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing prod/apps', expect.stringMatching(/resolved prod\/apps$/)]);
});

test('the only host with the check reports its failure, and the check is stale after that host dies', async () => {
  const { cluster, observer, run, apps } = await startedSite({ hosts: { k1: member, k2: { site: 'prod' } } });
  apps.isReadableFrom = () => false;
  await run(90_000);
  expect(observer.told()).toEqual(['firing prod/apps']);
  apps.isReadableFrom = () => true;
  await run(2 * minuteMs);
  observer.mark();
  cluster.host('k1').end('power');
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing k1', 'firing prod/apps']);
  expect(observer.event('check.changed prod/apps stale').Output).toMatch(/No agent of site prod runs/);
});

test('a dark site is one problem, also for a receiver of only the check', async () => {
  const routes = [{ receiver: 'dev', match: { check: 'apps*', site: 'prod' } }, { receiver: 'ops' }];
  const notify = { routes, receivers: [webhook('ops'), webhook('dev')] };
  const { cluster, observer, run, failWeb } = await startedSite({ serverFile: { notify } });
  await failWeb();
  cluster.link('prod').isUp = false;
  await run(4 * minuteMs);
  expect(await cluster.catalog()).toMatchObject({ 'prod/apps': 'pending', 'prod/apps:web': 'critical' });
  cluster.link('prod').isUp = true;
  await run(3 * minuteMs);
  for (const receiver of ['ops', 'dev'])
    expect(observer.told(receiver)).toEqual(['firing prod/apps:web', 'firing prod', 'resolved prod']);
  expect(await cluster.catalog()).toMatchObject({ 'prod/apps': 'passing', 'prod/apps:web': 'critical' });
});
