/** What a receiver is told when Kubernetes removes a node, and when a node dies. */
import { expect, test } from 'vitest';
import { startedKubernetes } from './kubernetes.ts';
import { minuteMs } from './scenario.ts';

const taint = 'ToBeDeletedByClusterAutoscaler';

test('removed nodes, even the last ones of a site, page nobody, leave the catalog and can join again', async () => {
  const { cluster, api, observer, run } = await startedKubernetes(['a', 'b', 'c', 'd']);
  api.putNode('a', { taint });
  api.putNode('b', { taint: 'karpenter.sh/disrupted' });
  api.putNode('c', { deletionTimestamp: '2026-01-01T00:00:00Z' });
  api.deleteNode('d');
  await run(2_000);
  api.fault = 'unauthorized';
  cluster.host('a').end('power');
  cluster.host('b').shutDown();
  cluster.host('c').end('power');
  await run(45_000);
  cluster.host('d').stop();
  await run(12 * minuteMs);
  expect(Object.keys(await cluster.catalog())).toEqual(['s1', 's1/serfHealth']);
  expect(observer.told()).toEqual([]);

  api.fault = null;
  api.putNode('d', { uid: 'new' });
  cluster.host('d').start();
  await run(minuteMs);
  cluster.host('d').end('power');
  await run(2 * minuteMs);
  expect(observer.told()).toEqual(['firing prod']);
});

test.each(['hang', 'expired'] as const)(
  'a deletion is noticed although each watch has the fault %s',
  async (fault) => {
    const { cluster, api, observer, run } = await startedKubernetes(['a']);
    api.fault = fault;
    await run(31_000);
    api.deleteNode('a');
    await run(40_000);
    cluster.host('a').end('power');
    await run(2 * minuteMs);
    expect([(await cluster.catalog()).a, observer.told()]).toEqual(['left', []]);
  },
);

test('nodes that are not being removed after all are one message when they die', async () => {
  const typo = { site: 'prod', file: { kubernetes_node: 'unknown' } };
  const dying = ['again', 'cancelled', 'candidate', 'drained'];
  const { cluster, api, observer, run } = await startedKubernetes(['a', ...dying], {}, { typo });
  api.deleteNode('again');
  api.putNode('cancelled', { taint });
  api.putNode('candidate', { taint: 'DeletionCandidateOfClusterAutoscaler' });
  api.putNode('drained', { unschedulable: true });
  await run(10_000);
  api.putNode('again', { uid: 'new' });
  api.putNode('cancelled');
  api.putNode('drained');
  await run(2_000);
  for (const name of [...dying, 'typo']) cluster.host(name).end('power');
  await run(2 * minuteMs);
  // The agent of `typo` has found no Node, so its failure does not wait for those of the Nodes.
  expect(observer.told()).toEqual(['firing typo', `firing ${dying.join(' ')}`]);
});

test('a taint stops counting when the API cannot be read for long', async () => {
  const { cluster, api, observer, run } = await startedKubernetes(['a']);
  api.putNode('a', { taint });
  await run(2_000);
  api.fault = 'unauthorized';
  await run(6 * minuteMs);
  cluster.host('a').end('power');
  await run(2 * minuteMs);
  expect(observer.told()).toEqual(['firing prod']);
});

test('a Node that is deleted afterwards is notified and then ends, unless it was drained and shut down', async () => {
  const { cluster, api, observer, run } = await startedKubernetes(['a', 'dead', 'drained', 'kept', 'off']);
  api.putNode('drained', { unschedulable: true });
  cluster.host('kept').end('power');
  await run(minuteMs);
  cluster.host('dead').end('power');
  for (const name of ['drained', 'off']) cluster.host(name).shutDown();
  await run(10_000);
  for (const name of ['dead', 'drained', 'off']) api.deleteNode(name);
  await run(18 * minuteMs);
  expect(observer.told()).toEqual([
    'firing kept',
    'firing dead',
    'resolved dead',
    'firing off',
    'resolved off',
  ]);
  expect(Object.keys(await cluster.catalog()).filter((name) => !name.includes('/'))).toEqual([
    'a',
    'kept',
    'prod',
    's1',
  ]);
});

test('a replaced pod keeps its host, its open problem and the changes that it has not sent yet', async () => {
  const { cluster, observer, run } = await startedKubernetes(['a']);
  const host = cluster.host('a');
  host.programs = [
    { name: 'shop', port: 80, isUp: false },
    { name: 'queue', port: 81, isUp: true },
  ];
  void host.reload();
  await run(30_000);
  host.stop();
  await run(20_000);
  host.start();
  await run(2 * minuteMs);
  expect(observer.told()).toEqual(['firing a/shop']);
  expect(observer.logged(/^node\./)).toEqual(['node.left a', 'node.joined a']);

  observer.mark();
  cluster.link('prod').isUp = false;
  for (const isUp of [false, true]) {
    host.programs[1]!.isUp = isUp;
    await run(7_000);
  }
  host.stop();
  await run(10_000);
  cluster.link('prod').isUp = true;
  host.start();
  await run(minuteMs);
  expect(observer.logged(/^check\.changed/)).toEqual([
    'check.changed a/queue critical',
    'check.changed a/queue passing',
  ]);
});
