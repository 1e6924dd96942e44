/** A dead Kubernetes node is one message, together with its agent and its workloads. */
import { expect, test } from 'vitest';
import { chart, check, loseKubelet } from './dead-node.ts';
import { startedKubernetes } from './kubernetes.ts';
import { minuteMs } from './scenario.ts';

const outside = { file: { checks: [check] } };
test.each([
  ['loses power', 'a'],
  ['is shut down', 'prod/k8s:node/a'],
  ['loses only its kubelet', 'prod/k8s:node/a'],
])('a node that %s is one message and one recovery', async (fault, subject) => {
  const scenario = await startedKubernetes(['a', 'b'], chart);
  const { cluster, api, observer, run } = scenario;
  const host = cluster.host('a');
  if (fault === 'loses power') host.end('power');
  if (fault === 'is shut down') host.shutDown();
  await loseKubelet(scenario);
  await run(12 * minuteMs);
  expect(await cluster.catalog()).toMatchObject({
    'prod/k8s:node/a': 'critical',
    'prod/k8s:deployment/shop/web': 'critical',
  });
  if (fault === 'loses power') host.start();
  await run(minuteMs);
  api.putNode('a');
  await run(90_000);
  if (fault === 'is shut down') host.start();
  await run(minuteMs);
  api.putWorkload('web', 'a', 'ready');
  await run(6 * minuteMs);
  expect(observer.told()).toEqual([`firing ${subject}`, `resolved ${subject}`]);
});

test('a drained node that stays off is notified once, as a missing host', async () => {
  const scenario = await startedKubernetes(['a', 'b'], {}, { outside });
  const { cluster, observer, run } = scenario;
  cluster.host('a').shutDown();
  await run(50_000);
  scenario.api.putNode('a', { ready: 'Unknown', unschedulable: true });
  await run(18 * minuteMs);
  expect(await cluster.catalog()).toMatchObject({ 'outside/k8s:node/a': 'critical' });
  expect(observer.told()).toEqual(['firing a']);
});

test('nodes without agents are one message, which a failed host with the same name does not hide', async () => {
  const scenario = await startedKubernetes([], {}, { outside, a: {} });
  const { cluster, api, observer, run } = scenario;
  for (const name of ['a', 'b', 'c']) api.putNode(name);
  await run(minuteMs);
  observer.mark();
  cluster.host('a').end('power');
  await loseKubelet(scenario);
  await run(25_000);
  api.putNode('b', { ready: 'Unknown' });
  await run(8 * minuteMs);
  expect(observer.told()).toEqual(['firing a', 'firing outside/k8s:node/a outside/k8s:node/b']);
});

test.each(['cannot start on another node', 'stays down after the return'])(
  'a workload that %s is notified',
  async (fault) => {
    const scenario = await startedKubernetes(['a', 'b'], chart);
    const { api, observer, run } = scenario;
    await loseKubelet(scenario);
    await run(7 * minuteMs);
    expect(observer.told()).toEqual(['firing prod/k8s:node/a']);
    if (fault === 'stays down after the return') api.putNode('a');
    else api.putWorkload('web', 'b', 'no image');
    await run(7 * minuteMs);
    expect(observer.told()).toContain('firing prod/k8s:deployment/shop/web');
  },
);

test('an agent that has long been down does not hide the death of its node', async () => {
  const scenario = await startedKubernetes(['a', 'b'], chart);
  scenario.cluster.host('a').end('kill');
  await scenario.run(30 * minuteMs);
  await loseKubelet(scenario);
  await scenario.run(7 * minuteMs);
  expect(scenario.observer.told()).toEqual(['firing a', 'firing prod/k8s:node/a']);
});

test('a dead node whose removal is stuck is notified', async () => {
  const { cluster, api, observer, run } = await startedKubernetes(['a', 'b'], chart);
  api.putNode('a', { taint: 'karpenter.sh/disrupted', ready: 'Unknown' });
  await run(2_000);
  cluster.host('a').end('power');
  await run(29 * minuteMs);
  expect(observer.told()).toEqual([]);
  await run(3 * minuteMs);
  expect(observer.told()).toEqual(['firing prod/k8s:node/a']);
});

test('the reboot of the only node notifies nobody, although the API returns after the agent', async () => {
  const { cluster, api, observer, run } = await startedKubernetes(['a'], chart);
  cluster.host('a').shutDown();
  await run(3 * minuteMs);
  api.fault = 'unauthorized';
  cluster.host('a').start();
  await run(70_000);
  api.fault = null;
  await run(2 * minuteMs);
  expect([(await cluster.catalog())['prod/k8s'], observer.told()]).toEqual(['passing', []]);
});

test('a dead node is told as part of its cluster, and is not blamed after its return', async () => {
  const scenario = await startedKubernetes(['a', 'b'], chart);
  const { cluster, system, api, observer, run } = scenario;
  const problems = async () => JSON.stringify(await system.servers[0]!.api!.rpc.call('problems.list', {}));
  cluster.host('a').end('power');
  await loseKubelet(scenario);
  await run(7 * minuteMs);
  expect(observer.message('firing a').text).toContain('a is a node of the Kubernetes cluster prod');
  expect(await problems()).toContain('Pod web-abc-a is on the node a, which is not ready');
  cluster.host('a').start();
  api.putNode('a');
  await run(100_000);
  expect(await problems()).toContain('Pod web-abc-a is not ready');
  expect(observer.told()).toEqual(['firing a', 'resolved a']);
});

test('a stopped host is not reported as missing after its Node was notified and deleted', async () => {
  const { cluster, api, observer, run } = await startedKubernetes(['a', 'b'], chart);
  cluster.host('a').shutDown();
  api.putNode('a', { ready: 'Unknown' });
  await run(5 * minuteMs);
  api.deleteNode('a');
  await run(7 * minuteMs);
  expect(observer.told()).toEqual(['firing prod/k8s:node/a', 'resolved prod/k8s:node/a']);
});

test('an API that dies with a node is a problem of its own', async () => {
  const { cluster, api, observer, run } = await startedKubernetes(['a', 'b'], chart);
  cluster.host('a').end('power');
  api.fault = 'unauthorized';
  await run(5 * minuteMs);
  expect(observer.told()).toEqual(['firing a', 'firing prod/k8s']);
});
