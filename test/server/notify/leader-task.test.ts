import { expect, test } from 'vitest';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import { TestCluster, type TestServer, until } from '../cluster.ts';
import { restoreSnapshot, saveSnapshot } from '../snapshots.ts';
import { setCheck } from './commands.ts';
import { TestReceivers, webhook } from './receivers.ts';

const oneReceiver: NotifySettings = { receivers: [webhook('ops')] };

async function start(settings: NotifySettings, servers = 1, seed = 'notify') {
  const cluster = new TestCluster(seed);
  const receivers = new TestReceivers(settings);
  cluster.notify = () => receivers;
  await cluster.grow(servers);
  await cluster.settle(3_000);
  const set = async (
    node: string,
    status: string,
    server: TestServer = cluster.servers.find((one) => one.isUp)!,
  ) => {
    const call = server.rpc.call('catalog.write', { body: setCheck(node, status), idempotencyKey: null });
    await until(cluster, call);
  };
  return { cluster, receivers, set };
}

test('a failed check is notified once, and so is its recovery', async () => {
  const { cluster, receivers, set } = await start(oneReceiver);
  await set('web', 'passing');
  await set('web', 'critical');
  await cluster.settle(4_000);
  expect(receivers.take()).toEqual(['ops firing 1: web/up']);
  await set('web', 'passing');
  await cluster.settle(600_000);
  expect(receivers.take()).toEqual(['ops resolved 2: web/up']);
});

test('the next leader sends only what was not delivered', async () => {
  const { cluster, receivers, set } = await start(oneReceiver, 3);
  await set('web', 'critical');
  await cluster.settle(4_000);
  expect(receivers.take()).toEqual(['ops firing 1: web/up']);
  receivers.answer = () => ({ kind: 'retry', reason: 'HTTP 503' });
  await set('db', 'critical');
  await cluster.settle(3_100);
  const [first] = receivers.received;
  (await cluster.leader()).crash();
  receivers.received.length = 0;
  receivers.answer = () => ({ kind: 'delivered', detail: 'HTTP 200' });
  await cluster.leader();
  await cluster.settle(5_000);
  expect(receivers.received.map(({ key }) => key)).toEqual([first!.key]);
  expect(receivers.received).toEqual([first]);
  receivers.received.length = 0;
  await set('web', 'passing');
  await set('db', 'passing');
  await cluster.settle(1_000);
  expect(receivers.take().sort()).toEqual(['ops resolved 2: db/up', 'ops resolved 2: web/up']);
});

test('the heartbeat ends without a quorum, and one of the remaining servers notifies it once', async () => {
  const heartbeat = { url: 'https://example.com/beat', interval: '10s' };
  const { cluster, receivers } = await start({ ...oneReceiver, heartbeat, on_quorum_loss: 'ops' }, 5);
  await cluster.settle(30_000);
  expect(receivers.pings.length).toBeGreaterThan(2);
  const lost = cluster.servers.slice(0, 3);
  for (const server of lost) server.crash();
  cluster.updateGossip();
  await cluster.settle(20_000);
  const beats = receivers.pings.length;
  await cluster.settle(180_000);
  expect(receivers.pings).toHaveLength(beats);
  expect(receivers.take()).toEqual(['ops quorum_lost 1: s1/ s2/ s3/']);
  for (const server of lost) await server.start();
  cluster.updateGossip();
  await cluster.leader();
  await cluster.settle(60_000);
  expect(receivers.take().filter((text) => text.includes('quorum'))).toEqual([
    'ops quorum_back 2: s1/ s2/ s3/',
  ]);
  expect(receivers.pings.length).toBeGreaterThan(beats);
});

test('after a restore, a new cluster notifies every failure, and continues the incidents that the old one had delivered', async () => {
  const old = await start(oneReceiver);
  await old.set('web', 'critical');
  await old.cluster.settle(4_000);
  old.receivers.answer = () => ({ kind: 'retry', reason: 'HTTP 503' });
  await old.set('db', 'critical');
  await old.cluster.settle(4_000);
  const pieces = await until(old.cluster, saveSnapshot(old.cluster.servers[0]!.rpc));
  const { cluster, receivers, set } = await start(oneReceiver, 1, 'new cluster');
  await until(cluster, restoreSnapshot(cluster.servers[0]!.rpc, 'restore-1', pieces));
  await cluster.settle(95_000);
  expect(receivers.take().sort()).toEqual(['ops firing 1: db/up', 'ops firing 2: web/up']);
  await set('web', 'passing');
  await cluster.settle(1_000);
  expect(receivers.received).toMatchObject([
    { kind: 'resolved', incident: old.receivers.received[0]!.incident },
  ]);
});
