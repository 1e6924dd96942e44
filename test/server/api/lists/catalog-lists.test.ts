import { expect, test } from 'vitest';
import { fullAccess } from '../../../../proto/acl/access.ts';
import type { ListQuery, NameQuery } from '../../../../proto/rpc/rpc.ts';
import { runAtOnce, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import type { OwnCheck } from '../../../../proto/schema/catalog.ts';
import {
  listChecks,
  listInstances,
  listNames,
  listNodes,
} from '../../../../server/api/lists/catalog-lists.ts';
import { type Host, hostsOf } from '../../../../server/api/lists/hosts.ts';
import { listServices } from '../../../../server/api/lists/service-list.ts';
import { checkOf, FsmHarness, identityOf, membershipOf, put, serviceOf } from '../../fsm-harness.ts';
import { listQuery } from './queries.ts';

/**
 * The nodes `web-0` to `web-9` in the racks `r0` and `r1`, each with `shop`, its check `http`, and the check
 * `disk`.
 */
function cluster() {
  const harness = new FsmHarness();
  const register = (n: number, ...checks: OwnCheck[]) => {
    const name = `web-${n}`;
    const node = { name, id: '', address: `10.0.0.${n}`, datacenter: 'dc1', taggedAddresses: null };
    harness.commit({
      kind: 'catalog.register',
      node: { ...node, meta: { rack: `r${n % 2}` }, skipUpdate: false },
      service: serviceOf('shop', { tags: [`v${n % 3}`] }),
      checks: checks.map((check) => ({ ...check, node: name, serviceName: '', serviceTags: [] })),
    });
  };
  const http = (status: string, output = '') => checkOf('http', { serviceId: 'shop', status, output });
  const disk = checkOf('disk', { status: 'passing', definition: { Labels: { team: 'ops' } } });
  for (let n = 0; n < 10; n++) register(n, http('passing'), disk);
  register(7, http('critical', 'Connection refused'));
  register(3, http('warning'));
  const read = <Page>(list: (hosts: Iterable<Host>, query: ListQuery) => Work<Page>, fields = {}) => {
    const query = listQuery(fields);
    return runAtOnce(list(hostsOf(harness.fsm.state, query, fullAccess), query));
  };
  const checks = (fields: Partial<ListQuery>) =>
    read(listChecks, fields).Rows.map(({ Node, ID }) => `${Node}/${ID}`);
  return { harness, register, http, read, checks };
}

test('a page has the worst rows first, and the counts of the whole list', () => {
  const { read, checks } = cluster();
  expect(checks({ limit: 3 })).toEqual(['web-7/http', 'web-3/http', 'web-0/disk']);
  expect(read(listChecks, { limit: 3, statuses: ['passing'] })).toMatchObject({
    Total: 20,
    Matching: 18,
    Statuses: [
      { Status: 'critical', Count: 1 },
      { Status: 'warning', Count: 1 },
      { Status: 'passing', Count: 18 },
    ],
  });
  expect([0, 7, 14].flatMap((offset) => checks({ offset, limit: 7 }))).toEqual(checks({}));
});

test.each<[Partial<ListQuery>, string[]]>([
  [{ text: 'REFUSED web' }, ['web-7/http']],
  [{ text: '.*' }, []],
  [{ node: 'web-1' }, ['web-1/disk', 'web-1/http']],
  [{ tag: 'v2', label: 'rack=r0' }, ['web-2/http', 'web-8/http']],
  [{ label: 'team=ops', text: 'web-4' }, ['web-4/disk']],
  [{ named: 'shop', limit: 2 }, ['web-7/http', 'web-3/http']],
  [{ group: 'team', inGroup: 'No team', node: 'web-1' }, ['web-1/http']],
])('%j selects %j', (fields, rows) => {
  expect(cluster().checks(fields)).toEqual(rows);
});

test('groups have their worst status and their counts', () => {
  expect(cluster().read(listNodes, { group: 'rack' })).toMatchObject({
    Rows: [],
    Groups: [
      { Name: 'rack=r1', Status: 'critical', Passing: 3, Count: 5 },
      { Name: 'rack=r0', Status: 'passing', Passing: 5, Count: 5 },
    ],
  });
});

test('the choices do not depend on the filters', () => {
  expect(cluster().read(servicesWithoutCounts, { withChoices: true, text: 'nothing' }).Choices).toEqual({
    Tags: { Values: ['v0', 'v1', 'v2'], Count: 3 },
    Labels: { Values: ['rack=r0', 'rack=r1'], Count: 2 },
    LabelKeys: { Values: ['rack'], Count: 1 },
  });
});

function servicesWithoutCounts(hosts: Iterable<Host>, query: ListQuery) {
  return listServices(hosts, [], new Set(), query);
}

test('a cut output says so', () => {
  expect(cluster().read(listChecks, { outputMax: 4 }).Rows[0]!.Output).toBe('Conn … (cut)');
});

test('a list is that of the moment at which it began', () => {
  const { harness, register, http } = cluster();
  const work = listChecks(hostsOf(harness.fsm.state, listQuery(), fullAccess), listQuery());
  register(9, http('critical'));
  expect(runAtOnce(work).Statuses[0]).toEqual({ Status: 'critical', Count: 1 });
});

test('the checks of a failed node do not count as passing', () => {
  const { harness, read } = cluster();
  harness.alive('db-1');
  harness.journal('db-1', [put(1, checkOf('disk', { status: 'passing' }))]);
  harness.failed('db-1');
  expect(read(listNodes).Rows[0]).toMatchObject({ Name: 'db-1', Status: 'failed' });
  expect(read(listChecks, { node: 'db-1' })).toMatchObject({
    Statuses: [{ Status: 'failed', Count: 1 }],
    Rows: [{ Status: 'passing', NodeState: 'failed' }],
  });
  expect(read(listChecks, { node: 'db-1', recorded: true }).Rows.map(({ ID }) => ID)).toEqual([
    'serfHealth',
    'disk',
  ]);
});

test('a failure during maintenance has the reason for the maintenance', () => {
  const { register, read } = cluster();
  const fields = { serviceId: 'shop', status: 'critical', type: 'maintenance', notes: 'update' };
  register(7, checkOf('_service_maintenance:shop', fields));
  expect(read(listInstances, { node: 'web-7' }).Rows).toMatchObject([
    { Status: 'maintenance', Maintenance: 'update', HasOwnMaintenance: true, CheckCount: 2 },
  ]);
  expect(read(listNodes, { node: 'web-7' }).Rows).toMatchObject([{ Status: 'critical', Maintenance: null }]);
});

test('services count the instances of hosts that were shut down, and are critical below min_passing', () => {
  const { register, http, read } = cluster();
  expect(read(servicesWithoutCounts).Rows).toMatchObject([{ Healthy: 9, Expected: 10, Status: 'degraded' }]);
  for (const n of [3, 7]) register(n, http('passing'));
  const counts = [
    { name: 'shop', healthy: 10, expected: 11, stopped: 1 },
    { name: 'wiki', healthy: 0, expected: 1, stopped: 1 },
  ];
  const rows = (...failing: string[]) =>
    read((hosts, query) => listServices(hosts, counts, new Set(failing), query)).Rows;
  expect(rows()).toMatchObject([
    { Name: 'wiki', Healthy: 0, Expected: 1, Status: 'critical' },
    { Name: 'shop', Healthy: 10, Expected: 11, Status: 'degraded' },
  ]);
  expect(rows('shop')[1]).toMatchObject({ Name: 'shop', Status: 'critical' });
});

test.each<[Partial<NameQuery>, string[]]>([
  [{}, ['disk', 'http', 'shop']],
  [{ prefix: 'h' }, ['http']],
  [{ near: 'shpo' }, ['shop']],
  [{ near: 'unknown' }, []],
])('the names for %j are %j', (fields, names) => {
  const query = { fields: ['CheckID', 'ServiceName'] as const, prefix: '', near: '', ...fields };
  expect(cluster().read((hosts) => listNames(hosts, query))).toMatchObject({ Names: names, Total: 3 });
});

test('hosts, targets and cron jobs are told apart, and `kind` lists and counts only one of them', () => {
  const { harness, read } = cluster();
  harness.define({
    targets: [{ name: 'printer', checks: [{ id: 'ipp', tcp: '192.0.2.9:631', interval: '10s' }] }],
    cron_jobs: [{ name: 'backup', every: '1h' }],
  });
  expect(read(listNodes, { kind: 'target' })).toMatchObject({
    Total: 1,
    Rows: [{ Name: 'printer', Kind: 'target' }],
  });
  expect(read(listChecks, { kind: 'job' }).Rows).toMatchObject([{ Node: 'backup', NodeKind: 'job' }]);
  expect(read(listNodes, { kind: 'host' }).Total).toBe(10);
});

test('a host that was shut down is listed with its metadata until it is retired, also after its row is reaped', () => {
  const { harness, read } = cluster();
  const identity = { ...identityOf('db-1'), meta: { rack: 'r9' } };
  harness.commit({ kind: 'node.alive', identity, incarnation: 1 });
  harness.commit({ kind: 'node.left', node: 'db-1', life: 1, cause: 'leave' });
  const Since = new Date(harness.wallMs).toISOString();
  const ExpectedBy = new Date(harness.wallMs + 600_000).toISOString();
  const rows = () => read(listNodes, { label: 'rack=r9' }).Rows;
  expect(rows()).toMatchObject([{ Name: 'db-1', Kind: 'host', Status: 'shutdown', Since, ExpectedBy }]);
  harness.clusterMs += 600_000;
  harness.commit({ kind: 'problems.expire' });
  harness.commit({ kind: 'node.reap', node: 'db-1', life: 1 });
  expect(harness.fsm.state.catalog.node('db-1')).toBeUndefined();
  expect(rows()).toMatchObject([{ Name: 'db-1', Status: 'missing', Since, ExpectedBy: '' }]);
  harness.commit({ kind: 'node.retire', node: 'db-1', isLeaving: false });
  expect(rows()).toEqual([]);
});

test.each([true, undefined])('the list says whether a shutdown is unconfirmed (%s)', (isUnconfirmed) => {
  const { harness, read } = cluster();
  harness.alive('db-1');
  harness.commit({ kind: 'node.left', node: 'db-1', life: 1, cause: 'leave', isUnconfirmed });
  expect(read(listNodes, { node: 'db-1' }).Rows[0]!.ShutdownUnconfirmed).toBe(isUnconfirmed);
});

/** Adds a host with an agent and one service. Its function `shutDown` stops the agent. */
function addHost(
  { harness }: ReturnType<typeof cluster>,
  name: string,
  service: string,
  ...checks: OwnCheck[]
) {
  harness.commit({ kind: 'node.alive', identity: identityOf(name), incarnation: 1 });
  harness.commit({
    kind: 'catalog.register',
    node: {
      name,
      id: '',
      address: '',
      datacenter: 'dc1',
      taggedAddresses: null,
      meta: null,
      skipUpdate: true,
    },
    service: serviceOf(service),
    checks: checks.map((check) => ({ ...check, node: name, serviceName: '', serviceTags: [] })),
  });
  return { shutDown: () => harness.commit({ kind: 'node.left', node: name, life: 1, cause: 'leave' }) };
}

test('the nodes of a service include its hosts that were shut down', () => {
  const fleet = cluster();
  addHost(fleet, 'db-1', 'postgres').shutDown();
  addHost(fleet, 'db-2', 'postgres');
  addHost(fleet, 'mail-1', 'smtp').shutDown();
  expect(fleet.read(listNodes, { service: 'postgres' }).Rows).toMatchObject([
    { Name: 'db-1', Status: 'shutdown' },
    { Name: 'db-2', Status: 'passing' },
  ]);
});

test('a server with a critical check counts as a healthy server, and one that was shut down does not', () => {
  const fleet = cluster();
  const servers = () => fleet.read(servicesWithoutCounts, { service: 'consul' }).Rows;
  fleet.harness.commitMembership(membershipOf(['id-s1', 'id-s2']));
  addHost(fleet, 's1', 'consul', checkOf('disk', { status: 'critical' }));
  const second = addHost(fleet, 's2', 'consul');
  expect(servers()).toMatchObject([{ Healthy: 2, Expected: 2, Status: 'passing' }]);
  second.shutDown();
  expect(servers()).toMatchObject([{ Healthy: 1, Expected: 2, Status: 'degraded' }]);
});

test('a service with the id of the servers is critical if its own check is', () => {
  const fleet = cluster();
  addHost(fleet, 'other', 'consul', checkOf('port', { serviceId: 'consul', status: 'critical' }));
  expect(fleet.read(servicesWithoutCounts, { service: 'consul' }).Rows).toMatchObject([
    { Status: 'critical' },
  ]);
});

test('checks are selected by their type', () => {
  const { register, checks } = cluster();
  register(2, checkOf('ram', { type: 'memory' }));
  expect(checks({ types: ['load', 'memory'] })).toEqual(['web-2/ram']);
});

test.each([
  [{ http: 'https://shop.test/cart?page=2' }, ['https://shop.test/cart?page=2']],
  [{ http: 'https://ann:s3cret@shop.test/' }, ['https://shop.test/']],
  [{ http: 'https://ann:p@ss/s3cret@shop.test/' }, ['https://shop.test/']],
  [{ http: 'https://shop.test/?token=s3cret' }, ['https://shop.test/?token=(hidden)']],
  [{ http: 'https://shop.test/s3cret', header: { 'X-Key': ['s3cret'] } }, ['https://shop.test/(hidden)']],
  [{ http: `https://shop.test/$\{file:/s3cret}` }, []],
  [{ args: ['probe', 'shop.test', 's3cret'] }, []],
  [{ tcp: 'shop.test:22' }, ['shop.test:22']],
  [{ icmp: 'shop.test' }, ['shop.test']],
  [{ dns: 'shop.test' }, ['shop.test']],
])('a target with %j shows and finds the addresses %j, and no secret', (check, Addresses) => {
  const { harness, read } = cluster();
  const labels = { group: 'Customers' };
  harness.define({ targets: [{ name: 'one', labels, checks: [{ id: 'c', interval: '10s', ...check }] }] });
  expect(read(listNodes, { node: 'one' }).Rows).toMatchObject([{ Addresses, Labels: labels }]);
  const found = (text: string) => [read(listNodes, { text }).Matching, read(listChecks, { text }).Matching];
  expect(found('shop.test')).toEqual([Addresses.length, Addresses.length]);
  expect(found('s3cret')).toEqual([0, 0]);
});
