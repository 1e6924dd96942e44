/**
 * The rules for sites and for the link of the servers. `test/sim/remote/sites.slow.test.ts` has the same
 * stories with real agents.
 */
import { expect, test, vi } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { recordsIn } from '../../../../server/state/fsm/restore-snapshot.ts';
import { viewState } from '../../../../server/state/fsm/snapshot.ts';
import { silenceCommand } from '../../../sim/histories/commands.ts';
import { webhook } from '../../notify/receivers.ts';
import { LinkedHosts } from './linked-hosts.ts';

async function withSite(...hosts: Parameters<LinkedHosts['add']>[1][]) {
  const cluster = new LinkedHosts();
  return { cluster, hosts: await cluster.add('lisbon', ...hosts) };
}

test('a site fails before its hosts, and is the only problem for receivers and subscribers', async () => {
  const { cluster, hosts } = await withSite({}, {}, {}, {}, {}, {});
  cluster.fsm.log.length = 0;
  for (const host of hosts) {
    cluster.cutOff(host);
    await cluster.run(4);
  }
  await cluster.run(38);
  expect(cluster.told()).toEqual(['ops firing lisbon']);
  const logged = (kind: string) =>
    cluster.fsm.log.filter(({ Kind }) => Kind === kind).map(({ Node }) => Node);
  expect(logged('node.failed')[0]).toBe('lisbon');
  expect(logged('node.failed').slice(1).sort()).toEqual(hosts);
  await cluster.run(120);
  expect([cluster.told(), logged('alert.opened')]).toEqual([[], ['lisbon']]);
  expect(cluster.uptime('lisbon').downMs).toBeGreaterThan(115_000);
});

test.each([
  [['cutOff', 'cutOff'], 'The link was down: 1 host kept running. 1 host is not back yet.'],
  [['powerOff', 'cutOff'], 'The link was down: 1 host kept running, and 1 host lost power or crashed.'],
  [['powerOff', 'powerOff'], 'The site lost power: 2 hosts have booted without a shutdown.'],
  [['powerOff'], /^1 host lost power or crashed\./],
] as const)('the recovery after %j says: %s', async (faults, text) => {
  const { cluster, hosts } = await withSite(...faults.map(() => ({})));
  for (const [n, fault] of faults.entries()) cluster[fault](hosts[n]!);
  await cluster.run(70);
  for (const host of hosts) {
    await cluster.connect(host);
    expect(cluster.states('lisbon')).toEqual(['alive']);
    await cluster.run(25);
  }
  await cluster.run(60);
  expect(cluster.lastText()).toMatch(text);
  expect(cluster.told()).toEqual(['ops firing lisbon', 'ops resolved lisbon']);
});

test('the recovery names the checks that failed and recovered meanwhile, and only a check that still fails is notified', async () => {
  const { cluster, hosts } = await withSite({}, {});
  for (const id of ['disk', 'till']) cluster.report('lisbon-2', id, 'passing');
  cluster.cutOff(...hosts);
  await cluster.run(200);
  await cluster.connect('lisbon-1');
  await cluster.run(9);
  await cluster.connect('lisbon-2');
  cluster.report('lisbon-2', 'disk', 'critical', 100);
  cluster.report('lisbon-2', 'disk', 'passing', 50);
  cluster.report('lisbon-2', 'till', 'critical', 40);
  await cluster.run(10);
  expect(cluster.lastText()).toMatch(/Checks that failed and recovered meanwhile: lisbon-2 \([^)]*\)\./);
  await cluster.run(60);
  expect(cluster.told()).toEqual(['ops firing lisbon', 'ops resolved lisbon', 'ops firing lisbon-2/till']);
});

test('the status of a check on a remote host begins when the agent observed it', async () => {
  const { cluster } = await withSite({});
  cluster.report('lisbon-1', 'disk', 'passing');
  await cluster.run(50);
  const observedAt = new Date(cluster.fsm.wallMs - 40_000).toISOString();
  cluster.report('lisbon-1', 'disk', 'critical', 40);
  expect(cluster.state.catalog.check('lisbon-1', 'disk')?.lastChange).toBe(observedAt);
});

test('the recovery names the hosts that have lost changes in this outage', async () => {
  const { cluster, hosts } = await withSite({}, {});
  for (const host of hosts) {
    cluster.cutOff(...hosts);
    await cluster.run(200);
    for (const each of hosts) await cluster.connect(each);
    cluster.reportLoss(host);
    await cluster.run(60);
    expect(cluster.lastText()).toContain(`Changes of ${host} were lost`);
  }
});

test.each([
  [true, 'ops firing lisbon-1'],
  [false, 'ops firing lisbon'],
])(
  'the verdict about a site waits for a host that a lost server may have heard (it returns: %s)',
  async (returns, told) => {
    const { cluster } = await withSite({}, {});
    cluster.cutOff('lisbon-1');
    await cluster.run(25);
    cluster.cutOff('lisbon-2');
    await cluster.run(15);
    cluster.restartFollower();
    await cluster.run(25);
    if (returns) await cluster.connect('lisbon-2');
    await cluster.run(30);
    expect(cluster.told()).toEqual([told]);
  },
);

test.each([
  [true, 'ops firing lisbon-1'],
  [false, 'ops firing lisbon'],
])(
  'that verdict also waits for a host with a longer failed_after (it returns: %s)',
  async (returns, told) => {
    const { cluster } = await withSite({ failedAfterMs: 30_000 }, {});
    cluster.cutOff('lisbon-1');
    await cluster.run(14);
    cluster.cutOff('lisbon-2');
    await cluster.run(12);
    cluster.restartFollower();
    await cluster.run(7);
    if (returns) await cluster.connect('lisbon-2');
    await cluster.run(30);
    expect(cluster.told()).toEqual([told]);
  },
);

test('a host that stays away is notified after its failed_after, also with a new leader every 40 s', async () => {
  const { cluster, hosts } = await withSite({}, {}, {});
  cluster.powerOff(...hosts);
  await cluster.run(70);
  cluster.elect();
  await cluster.run(20);
  await cluster.connect('lisbon-1', 'lisbon-2');
  await cluster.run(20);
  cluster.elect();
  await cluster.run(38);
  expect(cluster.told()).toEqual(['ops firing lisbon', 'ops resolved lisbon']);
  await cluster.run(2);
  cluster.elect();
  await cluster.run(35);
  expect(cluster.lastText()).toContain(
    '2 other hosts of site lisbon answered when this host was declared failed.',
  );
  expect(cluster.told()).toEqual(['ops firing lisbon-3']);
});

test.each([
  [
    [1, 1, 1],
    ['ops firing lisbon-2', 'ops firing lisbon-3'],
  ],
  [[1, 2, 1, 2, 1], []],
])(
  'a link that keeps returning for a moment, and lets the hosts %j through, notifies %j',
  async (numbers, told) => {
    const { cluster, hosts } = await withSite({}, {}, {});
    cluster.cutOff(...hosts);
    await cluster.run(70);
    for (const number of numbers) {
      await cluster.connect(`lisbon-${number}`);
      cluster.cutOff(`lisbon-${number}`);
      await cluster.run(70);
    }
    expect(cluster.told().filter((line) => !line.endsWith(' lisbon'))).toEqual(told);
  },
);

test('a link that returns only for a moment notifies no host', async () => {
  const { cluster, hosts } = await withSite({}, {}, {});
  cluster.cutOff(...hosts);
  await cluster.run(70);
  await cluster.connect('lisbon-1');
  await cluster.run(5);
  cluster.cutOff('lisbon-1');
  await cluster.run(120);
  expect(cluster.told().filter((line) => !line.endsWith(' lisbon'))).toEqual([]);
  expect(cluster.states('lisbon')).toEqual(['failed']);
});

test('a host with a long failed_after neither delays its site nor stays alive behind it', async () => {
  const { cluster, hosts } = await withSite({ failedAfterMs: 15_000 }, { failedAfterMs: 3_600_000 });
  cluster.cutOff(...hosts);
  await cluster.run(17);
  expect([cluster.told(), cluster.states(...hosts)]).toEqual([['ops firing lisbon'], ['failed', 'alive']]);
  await cluster.run(15);
  expect([cluster.told(), cluster.states(...hosts)]).toEqual([[], ['failed', 'failed']]);
});

test('the first host that returns cannot date the failure of its site before the last contact with another host', async () => {
  const { cluster } = await withSite({ failedAfterMs: 3_600_000 }, {});
  cluster.powerOff('lisbon-1');
  await cluster.run(600);
  cluster.cutOff('lisbon-2');
  await cluster.run(100);
  expect(cluster.states('lisbon', 'lisbon-1')).toEqual(['failed', 'failed']);
  await cluster.connect('lisbon-1');
  const evidenceOf = (node: string) =>
    cluster.fsm.log.find(({ Kind, Node }) => Kind === 'node.recovered' && Node === node)?.Evidence;
  expect(evidenceOf('lisbon-1')).toMatchObject({ AbsentMs: 700_000 });
  expect(evidenceOf('lisbon')).toEqual({ AbsentMs: expect.closeTo(100_000, -4) });
});

test('a site recovers with a host that answers before it has failed', async () => {
  const { cluster, hosts } = await withSite({ failedAfterMs: 15_000 }, {});
  cluster.cutOff(...hosts);
  await cluster.run(22);
  await cluster.connect('lisbon-2');
  await cluster.run(70);
  expect(cluster.told()).toEqual(['ops firing lisbon', 'ops resolved lisbon', 'ops firing lisbon-1']);
});

test('a host that has failed before its site stays a problem of its own', async () => {
  const cluster = new LinkedHosts({
    receivers: [webhook('ops')],
    routes: [{ receiver: 'ops', delay: '2m' }],
  });
  await cluster.add('lisbon', {}, {});
  cluster.powerOff('lisbon-1');
  await cluster.run(65);
  cluster.cutOff('lisbon-2');
  await cluster.run(190);
  expect(cluster.told()).toEqual(['ops firing lisbon-1', 'ops firing lisbon']);
});

test('hosts that sleep neither keep a site alive nor make it fail', async () => {
  const { cluster } = await withSite({}, { sleeps: true });
  cluster.powerOff('lisbon-1');
  await cluster.run(65);
  cluster.cutOff(...(await cluster.add('porto', { sleeps: true })));
  await cluster.run(65);
  expect([cluster.told(), cluster.states('lisbon', 'porto', 'porto-1')]).toEqual([
    ['ops firing lisbon'],
    ['failed', 'alive', 'left'],
  ]);
});

test('a site goes to the receivers of its hosts, except for those of a silenced host', async () => {
  const routes = ['1', '2', '3'].map((n) => ({ receiver: `r${n}`, match: { node: `lisbon-${n}` } }));
  const cluster = new LinkedHosts({ receivers: routes.map(({ receiver }) => webhook(receiver)), routes });
  const hosts = await cluster.add('lisbon', {}, {});
  cluster.write(silenceCommand('a', 'lisbon-2', 3_600_000));
  cluster.cutOff(...hosts);
  await cluster.run(70);
  expect(cluster.told()).toEqual(['r1 firing lisbon']);
});

test('a site is silenced when all its hosts are', async () => {
  const { cluster, hosts } = await withSite({}, {});
  cluster.write(silenceCommand('a', 'lisbon-*', 3_600_000));
  cluster.cutOff(...hosts);
  await cluster.run(80);
  expect([cluster.told(), cluster.states('lisbon')]).toEqual([[], ['failed']]);
});

test.each([
  ['all hosts', 'vpn', 'vpn', []],
  ['only one host', 'vpn', '', ['ops firing lisbon']],
  ['a cycle through one of its hosts', 'lisbon-1', 'lisbon-1', ['ops firing lisbon']],
])('the depends_on of a site comes from its hosts: %s', async (_, first, second, told) => {
  const { cluster, hosts } = await withSite(
    { meta: { depends_on: first } },
    { meta: { depends_on: second } },
  );
  cluster.set('vpn', 'critical');
  await cluster.run(10);
  cluster.told();
  cluster.cutOff(...hosts);
  await cluster.run(90);
  expect(cluster.told()).toEqual(told);
});

test('a node can depend on a site', async () => {
  const { cluster, hosts } = await withSite({});
  const [other] = await cluster.add('porto', { meta: { depends_on: 'lisbon' } }, {});
  cluster.cutOff(...hosts, other!);
  await cluster.run(90);
  expect(cluster.told()).toEqual(['ops firing lisbon']);
});

test('the loss of three sites at once is notified for none of them and counts as unknown, until another site is back', async () => {
  const { cluster, hosts } = await withSite({ failedAfterMs: 15_000 }, {});
  const porto = await cluster.add('porto', {}, {});
  const alone = await cluster.add('r1');
  cluster.cutOff(...hosts, ...porto, ...alone);
  await cluster.run(100);
  expect([cluster.state.remoteOutage?.isOpen, cluster.told()]).toEqual([true, []]);
  expect(cluster.states('lisbon', 'porto', 'r1')).toEqual(['failed', 'failed', 'failed']);
  await cluster.connect(...hosts);
  await cluster.run(55);
  expect([cluster.state.remoteOutage?.isOpen, cluster.told()]).toEqual([false, []]);
  for (const name of ['lisbon', 'lisbon-1', 'porto', 'r1']) expect(cluster.uptime(name).downMs, name).toBe(0);
  await cluster.run(30);
  expect(cluster.told().sort()).toEqual(['ops firing porto', 'ops firing r1']);
  expect(cluster.uptime('porto').downMs).toBeGreaterThan(0);
});

test('no text blames a site for a failure of the link of the servers, until the site fails by itself', async () => {
  const { cluster, hosts } = await withSite({});
  cluster.cutOff(...hosts, ...(await cluster.add('porto', {})), ...(await cluster.add('r1')));
  const outputOf = (node: string) => cluster.state.problems.get(node)?.get('')?.output;
  await cluster.run(70);
  for (const node of ['porto', 'porto-1', 'r1']) expect(outputOf(node)).toMatch(/probably at their end\.$/);
  await cluster.connect(...hosts);
  const recovery = cluster.fsm.log.find(({ Kind, Node }) => Kind === 'node.recovered' && Node === 'lisbon');
  expect(recovery?.Output).toMatch(/probably at their end\.$/);
  await cluster.run(85);
  for (const node of ['porto-1', 'r1']) expect(outputOf(node)).not.toContain('their end');
  expect(outputOf('porto')).toBe('Site porto does not answer. Its link or its host porto-1 has failed.');
});

test('the removal of a host reads no row of the other hosts of its site', async () => {
  const { cluster, hosts } = await withSite(...Array.from({ length: 20 }, () => ({ sleeps: true })), {}, {});
  cluster.cutOff(...hosts);
  await cluster.run(70);
  const node = vi.spyOn(cluster.state.catalog, 'node');
  cluster.fsm.commit({ kind: 'node.retire', node: 'lisbon-22', isLeaving: false, evenIfAlive: false });
  expect(new Set(node.mock.calls.flat().filter((name) => hosts.includes(name)))).toEqual(
    new Set(['lisbon-22']),
  );
  expect(cluster.states('lisbon')).toEqual(['failed']);
});

test('three sites are notified while a fourth answers', async () => {
  const cluster = new LinkedHosts();
  const hosts: string[] = [];
  for (const site of ['a', 'b', 'c', 'd'])
    hosts.push(...(await cluster.add(site, { failedAfterMs: 15_000 })));
  cluster.cutOff(...hosts.slice(0, 3));
  await cluster.run(60);
  expect(cluster.state.remoteOutage).toBeNull();
  expect(
    cluster
      .told()
      .flatMap((line) => line.split(' ').slice(2))
      .sort(),
  ).toEqual(['a', 'b', 'c']);
});

test('a site cannot be written, and goes away with its last host', async () => {
  const { cluster, hosts } = await withSite({}, {});
  const { fsm } = cluster;
  expect(fsm.alive('lisbon').error?.code).toBe('NAME_TAKEN');
  const deregister = {
    kind: 'catalog.deregister',
    node: 'lisbon',
    serviceId: '',
    checkId: '',
  } as const;
  expect(fsm.commit(deregister).error?.message).toContain('is a site');
  cluster.cutOff(...hosts);
  await cluster.run(70);
  for (const [n, node] of hosts.entries()) {
    cluster.write({ kind: 'node.retire', node, isLeaving: false, evenIfAlive: false });
    await cluster.run(1);
    expect(cluster.states('lisbon')).toEqual([n === 0 ? 'failed' : undefined]);
  }
  await cluster.run(60);
  expect(cluster.told()).toEqual(['ops firing lisbon', 'ops resolved lisbon']);
});

test('the outage of the link of the servers ends when the last of its hosts is removed', async () => {
  const { cluster, hosts } = await withSite({});
  hosts.push(...(await cluster.add('r1')), ...(await cluster.add('r2')));
  cluster.cutOff(...hosts);
  await cluster.run(70);
  for (const node of hosts) {
    expect(cluster.state.remoteOutage?.isOpen).toBe(true);
    cluster.write({ kind: 'node.retire', node, isLeaving: false, evenIfAlive: false });
  }
  expect(cluster.state.remoteOutage?.isOpen).toBe(false);
});

test('a restore keeps no failure of a site whose hosts have moved', async () => {
  const { cluster: old, hosts } = await withSite({});
  old.cutOff(...hosts);
  await old.run(70);
  await old.connect(...hosts);
  const records = encode(recordsIn(1, encode(viewState(old.state).records), commandLevels.supported));
  const cluster = new LinkedHosts();
  await cluster.add(hosts[0]!);
  cluster.write({ kind: 'restore.begin', id: 'a' });
  cluster.write({ kind: 'restore.piece', id: 'a', number: 1, records });
  cluster.write({ kind: 'restore.finish', id: 'a', pieces: 1 });
  expect(cluster.state.lastRestoreId).toBe('a');
  expect([cluster.states('lisbon'), cluster.state.siteFailures.size]).toEqual([[undefined], 0]);
});
