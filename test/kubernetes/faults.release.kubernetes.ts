/** Faults and routine work on three nodes, and what the default routes tell of each. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import {
  agentPods,
  cluster,
  deploy,
  inChart,
  kubectl,
  rollOut,
  shell,
  upgradeChart,
  waitForAgents,
} from './kubectl.ts';
import { Server } from './server.ts';

const server = new Server();
const item = (name: string) => `kubernetes:deployment/shop/${name}`;

/** Shorter than the defaults, but long enough for a pod to start on a busy machine. */
const values = `
clusterCheck: {kubernetes_grace: 90s, interval: 5s}
config: {remote: {failed_after: 30s}}
checks:
  host-disks: {interval: 2s}
  marker: {ttl: 24h, status: passing}
minReadySeconds: 0
`;

/** The servers wait 35 s before they notify the item of a node, so a second message would come by this time. */
const secondMessageMs = 45_000;

async function podOn(node: string) {
  return (await agentPods()).find((pod) => pod.node === node)!;
}

async function nodeWithClusterCheck(): Promise<string | undefined> {
  for (const { name, node } of await agentPods()) {
    const changes = (await inChart(`logs ${name}`)).match(/(now|no longer)(?= runs the check kubernetes)/g);
    if (changes?.at(-1) === 'now') return node;
  }
  return undefined;
}

test('a pod becomes ready only when it is enrolled', async () => {
  const token = await server.createJoinToken();
  await kubectl('create namespace rollcall');
  await inChart(`create secret generic token --from-literal join-token=${token}`);
  await server.kill();
  await shell(
    'helm install rollcall examples/helm/rollcall --namespace rollcall --set existingSecret=token --values -',
    values,
  );
  await expect.poll(() => inChart('logs daemonset/rollcall')).toContain('10.66.0.1:8443');
  expect((await agentPods()).map(({ isReady }) => isReady)).toEqual([false, false, false]);
  await server.start();
  await waitForAgents();
  expect(await server.waitForCheck('prod', 'kubernetes', 'passing')).toContain('3 nodes');
});

test('a crash loop and a stuck rollout are told, but no healthy rollout, scale-down or drain', async () => {
  const agents = await agentPods();
  await deploy('worker', { script: 'sleep 3; exit 7', node: 'node-1' });
  await rollOut('cart', { node: 'node-1' });
  await deploy('cart', { image: 'box:missing', node: 'node-1' });

  await rollOut('web', { replicas: 4 });
  await rollOut('web', { replicas: 4, image: 'box:2' });
  expect(await kubectl('drain node-3 --ignore-daemonsets')).toContain('evicting pod shop/web');
  await rollOut('web', { replicas: 0 });

  const texts = await server.expectTold(`firing prod ${item('worker')}`, `firing prod ${item('cart')}`);
  expect(texts).toContain('exit code 7');
  expect(texts).toContain('box:missing');
  expect(await agentPods()).toEqual(agents);
});

test('a broken upgrade stops at the first node, and the next upgrade keeps all hosts and problems', async () => {
  const ids = await server.nodeIds();
  const oldNames = (await agentPods()).map(({ name }) => name);
  const oldPods = async () => (await agentPods()).filter(({ name }) => oldNames.includes(name));
  await upgradeChart('config: {log_level: loud}');
  await expect.poll(async () => (await agentPods()).some(({ restarts }) => restarts > 0)).toBe(true);
  expect(await oldPods()).toMatchObject([{ isReady: true }, { isReady: true }]);

  await upgradeChart('config: {log_level: info}');
  await waitForAgents();
  expect(await oldPods()).toEqual([]);
  await expect.poll(nodeWithClusterCheck).toBeDefined();
  expect(await server.nodeIds()).toEqual(ids);
  await server.expectTold();
});

test('a pod that is replaced while the server is down becomes ready, and loses no event', async () => {
  const ids = await server.nodeIds();
  const token = await cluster(
    'on node-2 cat /var/lib/rollcall-kubernetes/rollcall/rollcall/config/admin.token',
  );
  const request = `curl --fail --silent --request PUT --header 'X-Consul-Token: ${token}'`;
  await server.kill();
  for (const action of ['warn', 'pass'])
    await cluster(`on node-2 ${request} http://127.0.0.1:18500/v1/agent/check/${action}/marker`);
  await inChart(`delete pod ${(await podOn('node-2')).name}`);
  await expect.poll(() => podOn('node-2')).toMatchObject({ isReady: true });
  await server.start();

  await expect
    .poll(() => server.events('node=node-2&check=marker&kind=check.changed'))
    .toMatchObject([{ To: 'warning' }, { To: 'passing' }]);
  expect(await server.nodeIds()).toEqual(ids);
  await server.expectTold();
});

test('a full disk is told, and the agent stays', async () => {
  const agent = await podOn('node-3');
  await cluster('fill-disk node-3 94');
  await server.expectTold('firing node-3 host-disks:/');
  await server.waitForCheck('prod', 'kubernetes:node/node-3', 'warning');
  expect(await podOn('node-3')).toEqual(agent);
  await cluster('fill-disk node-3 0');
  await server.expectTold('resolved node-3 host-disks:/');
});

test('a node that an autoscaler removes is not told, while the end of two problems is', async () => {
  const departures = async () => (await server.events('node=node-3&kind=node.left')).length;
  const before = await departures();
  await kubectl(
    `taint node node-3 ToBeDeletedByClusterAutoscaler=${Math.floor(Date.now() / 1_000)}:NoSchedule`,
  );
  await rollOut('cart', { node: 'node-1' });
  await server.expectTold(`resolved prod ${item('cart')}`);

  await cluster('power-off node-3');
  await kubectl('--namespace shop delete deployment worker cart');
  await kubectl('wait --for condition=Ready=Unknown node/node-3 --timeout 4m');
  await expect.poll(departures).toBeGreaterThan(before);
  await kubectl('delete node node-3');
  // Kubernetes itself would delete this pod about a minute later.
  await inChart('delete pods --field-selector spec.nodeName=node-3 --force');
  await server.expectTold(`resolved prod ${item('worker')}`);
  expect(await server.events('node=node-3&kind=node.failed')).toEqual([]);
});

test('the death of the node that runs the cluster check is one message, and its rebuild is another', async () => {
  await expect.poll(nodeWithClusterCheck).toBeDefined();
  const node = (await nodeWithClusterCheck())!;
  await rollOut('database', { node });
  await cluster(`power-off ${node}`);
  await server.waitForCheck('prod', `kubernetes:node/${node}`, 'critical');
  await server.waitForCheck('prod', item('database'), 'critical');
  await sleep(secondMessageMs);
  await server.expectTold(`firing ${node}`);

  await cluster(`rebuild ${node}`);
  await server.expectTold(`resolved ${node}`);
  await waitForAgents();
  await expect
    .poll(() => server.checks('prod'))
    .not.toContainEqual(expect.objectContaining({ Status: 'critical' }));
});

test('a dark cluster is one message, and so is its return', async () => {
  await Promise.all([cluster('power-off node-1'), cluster('power-off node-2')]);
  await server.expectTold('firing prod');
  await Promise.all([cluster('boot node-1'), cluster('boot node-2')]);
  await server.expectTold('resolved prod');
  await server.waitForCheck('prod', 'kubernetes', 'passing');
  await sleep(secondMessageMs);
  await server.expectTold();
});
