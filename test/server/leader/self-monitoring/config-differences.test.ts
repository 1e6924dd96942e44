import { expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import { digestsOf, findDifferences } from '../../../../server/leader/self-monitoring/config-differences.ts';
import { forwarded } from '../../api/rpc/forwarded.ts';
import { TestCluster, until } from '../../cluster.ts';
import { TestReceivers, webhook } from '../../notify/receivers.ts';

const usual = { receivers: [webhook('ops')] };

function differences(...all: ReadonlyArray<NotifySettings | null>) {
  const digests = all.map(
    (each, index) => [`s${index + 1}`, digestsOf(each && notifyConfigOf(each), true)] as const,
  );
  return Object.fromEntries(findDifferences(new Map(digests)));
}

test.each<[string, NotifySettings | null]>([
  ['no receivers', null],
  ['(receiver ops)', { receivers: [{ ...webhook('ops'), url: 'https://example.com/old' }] }],
  ['(routes)', { ...usual, routes: [{ receiver: 'ops', delay: '1h' }] }],
  ['(heartbeat)', { ...usual, heartbeat: { url: 'https://example.com' } }],
])('the server that differs is named, with the part: %s', (text, settings) => {
  expect(differences(settings, usual, usual)).toEqual({ s1: expect.stringContaining(text) });
});

test('servers without receivers are named also when they are the majority', () => {
  expect(Object.keys(differences(null, null, usual))).toEqual(['s1', 's2']);
});

test('a time zone that only one file has is a difference, also if the rules are applied', () => {
  expect(differences(null, { timezone: 'Europe/Berlin' }, null)).toEqual({
    s2: expect.stringContaining('(timezone)'),
  });
});

test('the order of receivers and the files of a host are no difference', () => {
  const [a, b] = [webhook('a'), webhook('b')];
  expect(differences({ receivers: [a, b] }, { receivers: [b, { ...a, tls_ca_file: '/ca.pem' }] })).toEqual(
    {},
  );
  expect(differences(null, {})).toEqual({});
});

test('a follower that differs is shown at once, and notified only if that lasts', async () => {
  const cluster = new TestCluster('config');
  const made: TestReceivers[] = [];
  cluster.notify = () => {
    made.push(new TestReceivers(usual));
    return made.at(-1)!;
  };
  const leader = await cluster.grow(3);
  const told = () => made.flatMap((receivers) => receivers.take());
  const warningsWith = async (settings: NotifySettings) => {
    made[2]!.configure(settings);
    await cluster.settle(15_000);
    return (await until(cluster, leader.rpc.call('GET /v1/notify/status', forwarded()))).Warnings;
  };
  expect(await warningsWith({ ...usual, routes: [] })).toEqual([expect.stringMatching(/s3 .*routes/)]);
  const warnings = await warningsWith({});
  expect(warnings).toEqual([expect.stringMatching(/s3 .*no receivers/)]);
  // `rollcall doctor` prints these.
  const { servers } = await until(cluster, leader.rpc.call('server.list', { stale: true }));
  expect(servers.flatMap((server) => server.warnings ?? [])).toEqual(warnings);
  expect(told()).toEqual([]);
  const { problems } = await until(cluster, leader.rpc.call('problems.list', {}));
  expect(problems.map(({ withheld }) => withheld?.text)).toEqual([
    expect.stringMatching(/^ops will be notified in [45] min/),
  ]);
  await cluster.settle(300_000);
  expect(await warningsWith(usual)).toEqual([]);
  expect(told()).toEqual(['ops firing 1: s3/_server_config', 'ops resolved 2: s3/_server_config']);
});

test.each([
  ['logs a warning again that still applies', {}, 1],
  ['does not log a warning that the restart has fixed', usual, 0],
])('after a restart, the leader %s', async (_, settings, count) => {
  const cluster = new TestCluster('config');
  const lines: string[] = [];
  cluster.logger = { ...cluster.logger, warn: (line) => void lines.push(line) };
  const logged = () => lines.splice(0).filter((line) => line.includes('no receivers'));
  const atStart = [usual, usual, {}, usual, usual, settings];
  cluster.notify = () => new TestReceivers(atStart.shift()!);
  await cluster.grow(3);
  await cluster.settle(15_000);
  expect(logged()).toHaveLength(1);
  for (const server of cluster.servers) server.crash();
  for (const server of cluster.servers) await server.start();
  cluster.updateGossip();
  await cluster.settle(30_000);
  expect(logged()).toHaveLength(count);
});

test('a configuration without routes has the digests that release 1.1.0 computes', () => {
  const config = notifyConfigOf({
    receivers: [{ name: 'ops', type: 'webhook', url: 'https://example.com' }],
  });
  expect(digestsOf(config, false)).toEqual({
    routes: '1fcf099c',
    templates: '44136fa3',
    outage: '777cf082',
    heartbeat: '74234e98',
    page_url: '12ae32cb',
    on_quorum_loss: '5b381c45',
    'receiver ops': 'd4afac90',
  });
});
