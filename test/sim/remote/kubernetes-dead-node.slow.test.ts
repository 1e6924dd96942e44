/** Variants of the stories in `kubernetes-dead-node.test.ts`. */
import { expect, test } from 'vitest';
import { chart, loseKubelet } from './dead-node.ts';
import { startedKubernetes } from './kubernetes.ts';
import { minuteMs } from './scenario.ts';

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
