/** Follows the guide to Kubernetes on one node, with the real image and chart. */
import { expect, test } from 'vitest';
import { documentedBlock, documentedCommand } from '../hosts/documents.ts';
import {
  agentPods,
  cluster,
  deploy,
  guide,
  inChart,
  kubectl,
  rollOut,
  shell,
  upgradeChart,
  waitForAgents,
} from './kubectl.ts';
import { Server } from './server.ts';

const server = new Server();
const inAgent = (command: string) => inChart(`exec daemonset/rollcall -- ${command}`);

test('helm install enrolls the node under its name, and watches the node and the cluster', async () => {
  await cluster('fill-disk node-1 50');
  await deploy('web');
  const commands = documentedBlock(guide, 'Install the chart', 'sh');
  await shell(`${commands.replace('TOKEN', await server.createJoinToken()).trim()} --timeout 2m`);

  expect(await server.rollcall('members', 'prod')).toMatch(/node-1 .*alive +remote/);
  expect(await inAgent('rollcall check run host-disks')).toMatch(/ \/\W.*\b5[01](\.\d)? ?%/);
  expect(await inAgent('rollcall check run host-units')).toContain('does not run systemd');
  expect(await server.waitForCheck('prod', 'kubernetes', 'passing')).toContain('1 node and 2 workloads');
  expect(await agentPods()).toMatchObject([{ restarts: 0 }]);
  const objects = 'get daemonsets,pods,configmaps,secrets,serviceaccounts --output name';
  expect(await inChart(objects)).toContain('secret/rollcall');
  expect(await kubectl(`--namespace default ${objects}`)).not.toContain('rollcall');
});

test('the agent is not root and reads no Secrets, and other pods cannot use its API', async () => {
  expect(await inAgent('id -u')).toBe('65534');
  await expect(inChart('get secrets --as system:serviceaccount:rollcall:rollcall')).rejects.toThrow(
    'Forbidden',
  );
  await expect(
    kubectl('--namespace shop exec deployment/web -- wget http://10.66.0.11:18500/'),
  ).rejects.toThrow('refused');
  await expect(cluster('on node-1 busybox wget -O - http://127.0.0.1:18500/v1/agent/self')).rejects.toThrow(
    '403',
  );
});

test('new values replace the pod, and the host stays the same', async () => {
  const ids = await server.nodeIds();
  // The next step needs these faults, which take a while to count.
  await deploy('web', { image: 'box:missing' });
  await deploy('preview-1', { image: 'box:missing' });
  await upgradeChart(
    documentedBlock(guide, 'Change the checks', 'yaml helm'),
    '--set clusterCheck.kubernetes_grace=20s,clusterCheck.interval=2s,checks.host-disks.interval=1s,checks.kubelet.interval=2s,minReadySeconds=0',
  );
  await waitForAgents();
  await server.waitForCheck('node-1', 'kubelet', 'passing');
  expect(await server.nodeIds()).toEqual(ids);
});

test('a stuck rollout is told with the missing image while the old pod serves, and so is its end', async () => {
  expect(await server.expectTold('firing prod kubernetes:deployment/shop/web')).toContain('box:missing');
  await rollOut('web', { image: 'box:2' });
  await server.expectTold('resolved prod kubernetes:deployment/shop/web');
});

test('a disk is told when the kubelet cannot free it, but not while unused images may fill it', async () => {
  // The kubelet would evict these pods, which would be told too.
  await kubectl('--namespace shop delete deployments --all');
  await cluster('fill-disk node-1 84');
  expect(await inAgent('rollcall check run host-disks')).not.toMatch(/warning|critical/);
  await cluster('fill-disk node-1 87');
  await server.expectTold('firing node-1 host-disks:/');
  await cluster('fill-disk node-1 0');
  await server.expectTold('resolved node-1 host-disks:/');
});

test('after helm uninstall and force-leave, the host and its site are gone', async () => {
  await shell(documentedCommand(guide, 'Uninstall', /^helm uninstall/));
  await expect.poll(() => server.events('node=node-1&kind=node.left')).toHaveLength(2);
  await server.rollcall('force-leave', 'node-1');
  await expect.poll(async () => Object.keys(await server.nodeIds())).toEqual(['server']);
  await server.expectTold();
});
