/** `sites.slow.test.ts` has the larger sites. */
import { expect, test } from 'vitest';
import { siteOf } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

test('hosts that are shut down never make their site fail', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 3) });
  for (const host of cluster.remotes) host.shutDown();
  await run(2 * minuteMs);
  expect([observer.logged(/^node\.failed/), observer.told()]).toEqual([[], []]);
});
