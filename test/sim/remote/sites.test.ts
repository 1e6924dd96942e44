/** The numbers are those of the scenarios in README.md. `sites.slow.test.ts` has the larger sites. */
import { expect, test } from 'vitest';
import { siteOf } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

test('16: a site whose link fails for 80 s in every 4 minutes is flapping, and its hosts are never notified', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 2) });
  for (let count = 0; count < 5; count++) {
    cluster.link('lisbon').isUp = false;
    await run(80_000);
    cluster.link('lisbon').isUp = true;
    await run(160_000);
  }
  expect(observer.told().filter((line) => !/^\w+ lisbon$/.test(line))).toEqual([]);
  expect(observer.told().at(-1)).toBe('flapping lisbon');
});

test('hosts that are shut down never make their site fail', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 3) });
  for (const host of cluster.remotes) host.shutDown();
  await run(2 * minuteMs);
  expect([observer.logged(/^node\.failed/), observer.told()]).toEqual([[], []]);
});
