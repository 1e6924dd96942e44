/** One story of a dead Kubernetes node. `kubernetes-dead-node.slow.test.ts` has the others. */
import { expect, test } from 'vitest';
import { webhook } from './cluster.ts';
import { chart, loseKubelet } from './dead-node.ts';
import { startedKubernetes } from './kubernetes.ts';
import { minuteMs } from './scenario.ts';

test('a receiver of only workloads hears of their dead node, and of a workload that outlasts the Node', async () => {
  const routes = [{ receiver: 'dev', match: { check: 'k8s:deployment/*' } }];
  const serverFile = { notify: { routes, receivers: [webhook('dev')] } };
  const scenario = await startedKubernetes(['a', 'b'], chart, {}, { serverFile });
  const { cluster, api, observer, run } = scenario;
  cluster.host('a').end('power');
  await loseKubelet(scenario);
  await run(7 * minuteMs);
  expect(observer.told('dev')).toEqual(['firing a']);
  api.deleteNode('a');
  await run(3 * minuteMs);
  expect(observer.told('dev').sort()).toEqual([
    'firing a',
    'firing prod/k8s:deployment/shop/web',
    'resolved a',
  ]);
});
