/** A drained node has its `missing_after` to return, however it goes away. */
import { expect, test } from 'vitest';
import { startedKubernetes } from './kubernetes.ts';
import { minuteMs } from './scenario.ts';

/** Starts a cluster with the `missing_after` of the Helm chart, and drains some of its nodes. */
async function startedWith(drained: string[], others: string[], file: object = {}) {
  const scenario = await startedKubernetes([...others, ...drained], { missing_after: '15m', ...file });
  for (const name of drained) scenario.api.putNode(name, { unschedulable: true });
  await scenario.run(5_000);
  return scenario;
}

test('a drained node that loses power is notified only if it is neither back nor deleted after 15 minutes', async () => {
  const drained = ['deleted', 'off', 'slow'];
  const check = { id: 'k8s', kubernetes: '*', interval: '30s', once_per_site: true };
  const { cluster, api, observer, run } = await startedWith(drained, ['a'], { checks: [check] });
  for (const name of drained) cluster.host(name).end('power');
  await run(40_000);
  api.deleteNode('deleted');
  for (const name of ['off', 'slow']) api.putNode(name, { unschedulable: true, ready: 'Unknown' });
  await run(12 * minuteMs);
  cluster.host('slow').start();
  api.putNode('slow');
  await run(2 * minuteMs);
  expect(observer.told()).toEqual([]);
  expect(observer.logged(/^node\.failed/)).toEqual([]);
  expect(await cluster.catalog()).not.toHaveProperty('deleted');
  await run(3 * minuteMs);
  expect(observer.told()).toEqual([expect.stringMatching(/^firing (prod\/k8s:node\/)?off$/)]);
});

test('the quick reset of a drained node is no failure, although its agent cannot read the API yet', async () => {
  const { cluster, api, observer, run } = await startedWith(['b'], ['a']);
  cluster.host('b').end('power');
  await run(30_000);
  api.fault = 'unauthorized';
  cluster.host('b').start();
  await run(minuteMs);
  expect(observer.logged(/^node\./)).toEqual(['node.left b', 'node.joined b']);
  expect(observer.told()).toEqual([]);
});

test('a node that was uncordoned fails at once, and a cordoned one is missed even with missing_after: never', async () => {
  const { cluster, api, observer, run } = await startedWith(['back', 'off'], ['a'], {
    missing_after: 'never',
  });
  api.putNode('back');
  await run(2_000);
  for (const name of ['back', 'off']) cluster.host(name).end('power');
  await run(90_000);
  expect(observer.told()).toEqual(['firing back']);
  await run(11 * minuteMs);
  expect(observer.message('firing off').text).toContain(
    'off stopped answering while it was cordoned in Kubernetes. The host has not returned within 10',
  );
});

test('a site whose nodes are all drained is one message when their time is up', async () => {
  const { cluster, observer, run } = await startedWith(['a', 'b'], [], { missing_after: '3m' });
  for (const name of ['a', 'b']) cluster.host(name).end('power');
  await run(3 * minuteMs);
  expect(observer.told()).toEqual([]);
  await run(2 * minuteMs);
  expect(observer.told()).toEqual(['firing prod']);
  expect(observer.message('firing prod').text).toContain(
    'All 2 hosts of site prod stopped and have not returned',
  );
});

test('a drained node does not delay the failure of its site, and adds no message to it', async () => {
  const { cluster, observer, run } = await startedWith(['b'], ['a'], { missing_after: '3m' });
  cluster.link('prod').isUp = false;
  await run(90_000);
  expect(observer.told()).toEqual(['firing prod']);
  await run(4 * minuteMs);
  cluster.link('prod').isUp = true;
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing prod', 'resolved prod']);
});
