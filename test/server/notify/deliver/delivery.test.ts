import { expect, test } from 'vitest';
import type { Notification } from '../../../../server/notify/notification.ts';
import { forwarded } from '../../api/rpc/forwarded.ts';
import { TestCluster, until } from '../../cluster.ts';
import { startSystem } from '../../leader/self-monitoring/system.ts';
import { setCheck } from '../commands.ts';
import { TestReceivers, webhook } from '../receivers.ts';
import { chat } from '../teams.ts';

test('the only server that reaches a receiver delivers for the leader, once and in order', async () => {
  const { system, leader, followers, wait, told, setShop } = await startSystem();
  system.receivers.block([leader, followers[0]!]);
  setShop(false);
  await wait(15);
  setShop(true);
  await wait(105);
  expect(told()).toEqual(['firing shop', 'resolved shop']);
  expect(leader.isLeader).toBe(true);
});

async function startServers(count: number, prepare: (receivers: TestReceivers) => void = () => {}) {
  const cluster = new TestCluster('delivery');
  const receivers = new TestReceivers({
    receivers: [webhook('ops')],
    heartbeat: { url: 'https://example.com', interval: '10s' },
  });
  prepare(receivers);
  cluster.notify = () => receivers;
  return { cluster, receivers, leader: await cluster.grow(count) };
}

/** Lets the receivers of applied rules answer like `receivers`. */
function appliedWith(receivers: TestReceivers): NonNullable<TestCluster['appliedNotify']> {
  return {
    files: () => [],
    admit: async (resolved) => ({ resolved, secrets: [] }),
    makeReceiver: (config) => receivers.makeReceiver(config),
    ping: async () => {},
  };
}

test("a customer's receiver is not told that another receiver is broken", async () => {
  const cluster = new TestCluster('delivery');
  const customer = { ...webhook('customer'), default: false };
  const receivers = new TestReceivers({ receivers: [webhook('ops'), webhook('broken'), customer] });
  const told = new Set<string>();
  receivers.answer = ({ receiver, alerts }) => {
    if (receiver === 'broken') return { kind: 'retry', reason: 'HTTP 500' };
    if (alerts[0]?.check === '_server_delivery') told.add(receiver);
    return { kind: 'delivered', detail: '' };
  };
  cluster.notify = () => receivers;
  const leader = await cluster.grow(1);
  await until(
    cluster,
    leader.rpc.call('catalog.write', { body: setCheck('web', 'critical'), idempotencyKey: null }),
  );
  await cluster.settle(120_000);
  expect([...told]).toEqual(['ops']);
});

test("a customer's chat gets one warning about several broken receivers at each destination, and its end after the last", async () => {
  const cluster = new TestCluster('delivery');
  const broken = new Set(['a', 'b', 'c']);
  const settingsOf = (url: string) => ({
    receivers: [
      ...['a', 'b', 'c'].map((name) => ({ ...webhook(name), default: true })),
      chat('customer', { default: false, url }),
    ],
  });
  const receivers = new TestReceivers(settingsOf('https://example.com/old'));
  const kinds: string[] = [];
  receivers.answer = ({ receiver, kind }) => {
    if (broken.has(receiver)) return { kind: 'retry', reason: 'HTTP 500' };
    if (receiver === 'customer') kinds.push(kind);
    return { kind: 'delivered', detail: '' };
  };
  cluster.notify = () => receivers;
  cluster.appliedNotify = appliedWith(receivers);
  const leader = await cluster.grow(1);
  await until(
    cluster,
    leader.rpc.call('catalog.write', { body: setCheck('web', 'critical'), idempotencyKey: null }),
  );
  await cluster.settle(120_000);
  expect(kinds.splice(0)).toEqual(['firing']);
  const notify = JSON.stringify(settingsOf('https://example.com/new'));
  await until(
    cluster,
    leader.rpc.call('fleet.put', { definitions: [], notify, prune: true, dryRun: false, by: '' }),
  );
  await cluster.settle(30_000);
  expect(kinds).toEqual(['firing']);
  broken.delete('a');
  await cluster.settle(90_000);
  expect(kinds).toEqual(['firing']);
  broken.clear();
  await cluster.settle(90_000);
  expect(kinds).toEqual(['firing', 'resolved']);
});

test("a customer's chat that rejects the end of a warning stays broken until it accepts a message", async () => {
  const cluster = new TestCluster('delivery');
  const receivers = new TestReceivers({ receivers: [webhook('ops'), chat('customer', { default: false })] });
  let broken = 'ops';
  const kinds: string[] = [];
  receivers.answer = ({ receiver, kind, title }) => {
    if (receiver === broken)
      return broken === 'ops'
        ? { kind: 'retry', reason: 'HTTP 500' }
        : { kind: 'rejected', reason: 'HTTP 400' };
    if (receiver === 'ops' && title.includes('customer')) kinds.push(kind);
    return { kind: 'delivered', detail: '' };
  };
  cluster.notify = () => receivers;
  const leader = await cluster.grow(1);
  await until(
    cluster,
    leader.rpc.call('catalog.write', { body: setCheck('web', 'critical'), idempotencyKey: null }),
  );
  await cluster.settle(120_000);
  broken = 'customer';
  await cluster.settle(400_000);
  expect(kinds).toEqual(['firing']);
  broken = '';
  await cluster.settle(90_000);
  expect(kinds).toEqual(['firing', 'resolved']);
});

test('a chat that gets the default routes again hears the end of each warning that it has read', async () => {
  const cluster = new TestCluster('delivery');
  const broken = new Set(['a', 'b']);
  const settingsOf = (isOnDuty: boolean) => ({
    receivers: [
      ...['a', 'b'].map((name) => ({ ...webhook(name), default: true })),
      chat('ops', { default: isOnDuty }),
    ],
  });
  const receivers = new TestReceivers(settingsOf(true));
  const ends: string[] = [];
  receivers.answer = ({ receiver, kind, title }) => {
    if (broken.has(receiver)) return { kind: 'retry', reason: 'HTTP 500' };
    if (receiver === 'ops' && kind === 'resolved') ends.push(title.replace(/ after .*/, ''));
    return { kind: 'delivered', detail: '' };
  };
  cluster.notify = () => receivers;
  cluster.appliedNotify = appliedWith(receivers);
  const leader = await cluster.grow(1);
  await until(
    cluster,
    leader.rpc.call('catalog.write', { body: setCheck('web', 'critical'), idempotencyKey: null }),
  );
  await cluster.settle(120_000);
  for (const [isOnDuty, repaired] of [
    [false, 'a'],
    [true, 'b'],
  ] as const) {
    const notify = JSON.stringify(settingsOf(isOnDuty));
    await until(
      cluster,
      leader.rpc.call('fleet.put', { definitions: [], notify, prune: true, dryRun: false, by: '' }),
    );
    await cluster.settle(5_000);
    broken.delete(repaired);
    await cluster.settle(70_000);
  }
  expect(ends).toEqual(['Receiver a has recovered', 'Receiver b has recovered']);
});

test('a chat that gets the default routes reads the warning that another one has stood for', async () => {
  const cluster = new TestCluster('delivery');
  const settingsOf = (isOnDuty: boolean) => ({
    receivers: [
      ...['a', 'b'].map((name) => ({ ...webhook(name), default: true })),
      chat('ops', { default: isOnDuty }),
    ],
  });
  const receivers = new TestReceivers(settingsOf(false));
  const titles: string[] = [];
  receivers.answer = ({ receiver, title }) => {
    if (receiver !== 'ops') return { kind: 'retry', reason: 'HTTP 500' };
    titles.push(title);
    return { kind: 'delivered', detail: '' };
  };
  cluster.notify = () => receivers;
  cluster.appliedNotify = appliedWith(receivers);
  const leader = await cluster.grow(1);
  await until(
    cluster,
    leader.rpc.call('catalog.write', { body: setCheck('web', 'critical'), idempotencyKey: null }),
  );
  await cluster.settle(120_000);
  const notify = JSON.stringify(settingsOf(true));
  await until(
    cluster,
    leader.rpc.call('fleet.put', { definitions: [], notify, prune: true, dryRun: false, by: '' }),
  );
  await cluster.settle(30_000);
  expect(titles.filter((title) => title === 'b gets no messages')).toHaveLength(1);
});

test('the other receivers hear of each outage that waits for a broken receiver, and of its end', async () => {
  const cluster = new TestCluster('delivery');
  const routes = [{ receiver: 'team', match: { node: '!router' } }];
  const receivers = new TestReceivers({
    receivers: [webhook('ops'), { ...webhook('team'), default: false }],
    routes,
  });
  const warnings: Notification[] = [];
  receivers.answer = (notification) => {
    if (notification.receiver === 'team') return { kind: 'retry', reason: 'HTTP 404' };
    if (notification.alerts[0]?.check === '_server_delivery') warnings.push(notification);
    return { kind: 'delivered', detail: '' };
  };
  cluster.notify = () => receivers;
  const leader = await cluster.grow(1);
  for (const [node, status] of [
    ['wiki', 'critical'],
    ['router', 'critical'],
    ['blog', 'critical'],
    ['wiki', 'passing'],
  ] as const) {
    await until(
      cluster,
      leader.rpc.call('catalog.write', { body: setCheck(node, status), idempotencyKey: null }),
    );
    await cluster.settle(100_000);
  }
  expect(warnings.map(({ text }) => text.match(/^Waiting.*/gm))).toEqual([
    ['Waiting: up on wiki is critical: wiki is critical'],
    ['Waiting: up on blog is critical: blog is critical'],
  ]);
  expect(new Set(warnings.map(({ key }) => key)).size).toBe(2);
  expect(receivers.take().filter((line) => line.startsWith('ops resolved'))).toEqual([
    'ops resolved 1: wiki/up',
  ]);
});

test.each([0, 1])(
  'the others hear of a long pause, also if a parallel request succeeds (%i)',
  async (refused) => {
    const cluster = new TestCluster('delivery');
    const routes = [{ receiver: 'team' }, { receiver: 'ops', match: { node: 'router' } }];
    const receivers = new TestReceivers({ receivers: [webhook('ops'), webhook('team')], routes });
    let release = () => {};
    const both = new Promise<void>((resolve) => {
      release = resolve;
    });
    const told: string[] = [];
    let count = 0;
    receivers.answer = async ({ receiver, alerts }) => {
      if (receiver === 'ops') told.push(alerts[0]!.check);
      const at = receiver === 'team' ? count++ : -1;
      if (at === 1) release();
      if (at >= 0) await both;
      return at === refused
        ? { kind: 'retry', reason: 'HTTP 429', rateLimited: true, afterMs: 900_000 }
        : { kind: 'delivered', detail: '' };
    };
    cluster.notify = () => receivers;
    const leader = await cluster.grow(1);
    for (const node of ['wiki', 'blog'])
      await until(
        cluster,
        leader.rpc.call('catalog.write', { body: setCheck(node, 'critical'), idempotencyKey: null }),
      );
    await cluster.settle(120_000);
    expect([count, told]).toEqual([2, ['_server_delivery']]);
  },
);

test.each([
  ['rejects everything', () => ({ kind: 'rejected', reason: 'HTTP 400' }) as const],
  ['never answers', () => new Promise<never>(() => {})],
])('the heartbeat stays off while the only receiver %s', async (_, answer) => {
  const { cluster, receivers, leader } = await startServers(1);
  receivers.answer = answer;
  await until(
    cluster,
    leader.rpc.call('catalog.write', { body: setCheck('web', 'critical'), idempotencyKey: null }),
  );
  await cluster.settle(100_000);
  expect(receivers.pings.splice(0)).not.toEqual([]);
  await cluster.settle(600_000);
  expect(receivers.pings).toEqual([]);
});

test('a task of notifications that hangs is reported and stops the heartbeat', async () => {
  const { cluster, receivers } = await startServers(1, (made) => {
    made.makeReceiver = () => {
      made.makeReceiver = TestReceivers.prototype.makeReceiver;
      return new Promise(() => {});
    };
  });
  await cluster.settle(60_000);
  expect(receivers.take()).toEqual(['ops firing 1: s1/_server_notify']);
  receivers.pings.length = 0;
  await cluster.settle(60_000);
  expect(receivers.pings).toEqual([]);
});

test('a follower sends nothing for a request that is late or not from its leader', async () => {
  const { cluster, receivers, leader } = await startServers(3);
  await cluster.settle(1_000);
  const [follower, other] = cluster.servers.filter((server) => server !== leader);
  const relay = ({ id, name, server }: typeof leader, inMs: number) =>
    follower!.handlers!.calls['notify.relay'](
      { notification: { receiver: 'ops' }, startByMs: follower!.process.nowMs() + inMs },
      { kind: 'server', nodeId: id, node: name, clusterId: server.clusterId },
    );
  await relay(leader, -1);
  await relay(other!, 1_000);
  expect(receivers.received).toEqual([]);
  await relay(leader, 1_000);
  expect(receivers.received).toHaveLength(1);
});

const deferred = { kind: 'retry', reason: 'not accepted for b', accepted: ['a'] } as const;

test('a mail is repeated only for its deferred recipients, and is listed as failed in the end', async () => {
  const { cluster, receivers, leader } = await startServers(1);
  receivers.answer = () => deferred;
  for (const status of ['passing', 'critical'] as const) {
    await until(
      cluster,
      leader.rpc.call('catalog.write', { body: setCheck('web', status), idempotencyKey: null }),
    );
  }
  await cluster.settle(1_100_000);
  const [first, ...later] = receivers.received.filter(({ key }) => key === receivers.received[0]!.key);
  expect(first!.accepted).toBeUndefined();
  expect(new Set(later.map(({ accepted }) => accepted?.join()))).toEqual(new Set(['a']));
  const failed = await until(cluster, leader.rpc.call('GET /v1/notify/failed', forwarded()));
  expect(failed).toMatchObject([{ Detail: 'after 15 minutes still not accepted for b' }]);
});

test('recipients that got quorum_lost while another one was deferred also get quorum_back', async () => {
  const { cluster, receivers, leader } = await startServers(2);
  await cluster.settle(30_000);
  receivers.answer = () => deferred;
  const follower = cluster.servers.find((server) => server !== leader)!;
  follower.crash();
  await cluster.settle(120_000);
  await until(cluster, follower.start());
  await cluster.settle(60_000);
  const toAll = receivers.received.filter(({ kind, accepted }) => kind.startsWith('quorum') && !accepted);
  expect(toAll.map(({ kind }) => kind)).toEqual(['quorum_lost', 'quorum_back']);
});

test('a new leader keeps the heartbeat off until a receiver that rejects everything accepts again', async () => {
  const { cluster, receivers, leader } = await startServers(3);
  const { answer } = receivers;
  receivers.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
  const body = setCheck('web', 'critical');
  await until(cluster, leader.rpc.call('catalog.write', { body, idempotencyKey: null }));
  await cluster.settle(110_000);
  receivers.pings.length = 0;
  leader.process.pause();
  await cluster.settle(4_000);
  leader.process.resume();
  await cluster.settle(120_000);
  expect(receivers.pings).toEqual([]);
  receivers.answer = answer;
  await cluster.settle(80_000);
  expect(receivers.pings).not.toEqual([]);
  expect(receivers.received.findLast(({ kind }) => kind === 'firing')!.alerts[0]!.node).toBe('web');
});

test.each([
  [{ kind: 'retry', reason: 'no answer within 10s' }, false],
  [{ kind: 'retry', reason: 'HTTP 429', afterMs: 5_000 }, true],
  [{ kind: 'rejected', reason: 'HTTP 400' }, true],
] as const)(
  'after one attempt with the result %j, the receiver is reachable: %s',
  async (result, Reachable) => {
    const { cluster, leader, receivers } = await startServers(1, (made) =>
      made.configure({ receivers: [webhook('ops')] }),
    );
    // The second attempt never ends.
    receivers.answer = () => (receivers.received.length === 1 ? result : new Promise(() => {}));
    await until(
      cluster,
      leader.rpc.call('catalog.write', { body: setCheck('web', 'critical'), idempotencyKey: null }),
    );
    await cluster.settle(10_000);
    const status = await until(cluster, leader.rpc.call('GET /v1/notify/status', forwarded()));
    expect(status.Receivers[0]).toMatchObject({
      Reachable,
      LastError: expect.stringContaining(result.reason),
    });
  },
);

test.each(['a test', 'a notification'])('a failed test shows until %s is delivered', async (next) => {
  const { cluster, leader, receivers } = await startServers(1, (made) =>
    made.configure({ receivers: [webhook('ops')] }),
  );
  const sample = { receiver: 'ops', severity: 'info', resolve: false, by: '' } as const;
  const status = async () =>
    (await until(cluster, leader.rpc.call('GET /v1/notify/status', forwarded()))).Receivers[0];
  const { answer } = receivers;
  receivers.answer = () => ({ kind: 'retry', reason: 'no answer within 10s' });
  await until(cluster, leader.rpc.call('notify.test', sample));
  expect(await status()).toMatchObject({
    Reachable: false,
    LastError: 'the test has failed: no answer within 10s',
  });
  receivers.answer = answer;
  const write = { body: setCheck('web', 'critical'), idempotencyKey: null };
  if (next === 'a test') await until(cluster, leader.rpc.call('notify.test', sample));
  else await until(cluster, leader.rpc.call('catalog.write', write));
  await cluster.settle(10_000);
  expect(await status()).toMatchObject({ Reachable: true, LastError: '' });
});

test.each([
  ['is unreachable', { reason: 'connection refused' }],
  ['has a revoked token', { reason: 'HTTP 401', unauthorized: true }],
  ['asks for a long pause', { reason: 'HTTP 429', afterMs: 300_000 }],
] as const)(
  'a receiver that gets only warnings about the servers and %s is reported once',
  async (_, failure) => {
    const receivers = [webhook('ops'), webhook('spare'), webhook('chat')];
    const started = await startServers(1, (made) =>
      made.configure({ receivers, routes: [{ receiver: 'ops' }], on_quorum_loss: ['ops', 'spare', 'chat'] }),
    );
    const { cluster, leader, receivers: made } = started;
    const spare = async () =>
      (await until(cluster, leader.rpc.call('GET /v1/notify/status', forwarded()))).Receivers[1];
    const aboutSpare = () =>
      made.received.filter(({ receiver, text }) => receiver === 'chat' && text.includes('receiver spare'));
    const { answer } = made;
    made.answer = (each) => (each.receiver === 'chat' ? answer(each) : { kind: 'retry', ...failure });
    await until(
      cluster,
      leader.rpc.call('catalog.write', { body: setCheck('web', 'critical'), idempotencyKey: null }),
    );
    await cluster.settle(900_000);
    expect(aboutSpare()).toHaveLength(1);
    expect(await spare()).toMatchObject({ Waiting: 0, Reachable: false, LastError: failure.reason });
    made.answer = answer;
    await cluster.settle(310_000);
    expect(await spare()).toMatchObject({ Reachable: true, LastError: '' });
  },
);

test('a warning names a waiting outage again when its receiver gets another destination', async () => {
  const cluster = new TestCluster('delivery');
  const settingsOf = (url: string) => ({
    receivers: [chat('ops', { url }), { ...webhook('team'), default: false }],
    routes: [{ receiver: 'team', match: { node: 'wiki' } }],
  });
  const receivers = new TestReceivers(settingsOf('https://example.com/old'));
  receivers.answer = ({ receiver }) =>
    receiver === 'team' ? { kind: 'rejected', reason: 'HTTP 422' } : { kind: 'delivered', detail: '' };
  const waiting = () =>
    receivers.received
      .splice(0)
      .flatMap(({ receiver, text }) => (receiver === 'ops' ? [text.match(/^Waiting.*/m)?.[0]] : []));
  cluster.notify = () => receivers;
  cluster.appliedNotify = appliedWith(receivers);
  const leader = await cluster.grow(1);
  await until(
    cluster,
    leader.rpc.call('catalog.write', { body: setCheck('wiki', 'critical'), idempotencyKey: null }),
  );
  await cluster.settle(120_000);
  const line = 'Waiting: up on wiki is critical: wiki is critical';
  expect(waiting()).toEqual([line]);
  const notify = JSON.stringify(settingsOf('https://example.com/new'));
  await until(
    cluster,
    leader.rpc.call('fleet.put', { definitions: [], notify, prune: true, dryRun: false, by: '' }),
  );
  await cluster.settle(30_000);
  expect(waiting()).toEqual([line]);
});
