/** Comparisons of large nodes, with a real server. */
import { expect, test, vi } from 'vitest';
import { sendComparison } from '../../../../agent/link/journal/comparison-sender.ts';
import { encode, isWithin } from '../../../../proto/encoding/codec.ts';
import { inputLimits } from '../../../../proto/rpc/input-limits.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import type { OwnCheck, OwnService } from '../../../../proto/schema/catalog.ts';
import { comparedRowsMax } from '../../../../proto/schema/limits.ts';
import type { NodeLimits } from '../../../../proto/schema/node-limits.ts';
import { hashRows } from '../../../../proto/schema/rows-digest.ts';
import { localRpc } from '../../../../server/api/rpc/in-process.ts';
import { TestCluster, until } from '../../../server/cluster.ts';
import { checkOf, identityOf, serviceOf, turned } from '../../../server/fsm-harness.ts';

const head = { identity: identityOf('web'), journalId: 'j', revision: 1 };
const ids = (prefix: string, length = comparedRowsMax + 1) =>
  Array.from({ length }, (_, at) => `${prefix}${at}`);

async function start(nodeLimits: Partial<NodeLimits> = {}) {
  const cluster = new TestCluster('parts');
  const { clock } = cluster;
  const leader = await cluster.grow(1, { nodeLimits });
  leader.gossip.setMember('web', { id: 'id-web' });
  const server = localRpc(leader.handlers!, { ...head.identity, kind: 'agent', clusterId: '' }, clock);
  const { catalog } = leader.consensus.fsm.state;
  const call: Rpc['call'] = (method, params) => {
    expect(isWithin(encode(params), inputLimits.usual)).toBe(true);
    // Between two requests, no service may count as passing because its check has not arrived.
    expect(catalog.servicesOf('web').filter(({ id }) => !catalog.checksOfService('web', id)[0])).toEqual([]);
    return server.call(method, params);
  };
  const ports = { clock, rpc: { ...server, call }, signal: new AbortController().signal };
  /** Resolves with whether the catalog matches afterwards. */
  const compare = async (services: OwnService[], checks: OwnCheck[]) => {
    await until(cluster, sendComparison(ports, { ...head, services, checks }));
    const digest = hashRows(head.identity, services, checks);
    return (await until(cluster, call('journal.digest', { ...head, digest }))).same;
  };
  const register = (names: string[], fields: Partial<OwnService> = {}) =>
    compare(
      names.map((id) => serviceOf(id, fields)),
      names.map((id) => checkOf(id, { serviceId: id })),
    );
  return { cluster, leader, server, catalog, compare, register };
}

test('a node with more rows or values than one request may have is registered, replaced and emptied', async () => {
  const { register } = await start({ rowsMax: 600 });
  const meta = Object.fromEntries(ids('k').map((key) => [key, '']));
  expect(await register(ids('a'))).toBe(true);
  expect(await register(ids('b'))).toBe(true);
  expect(await register(ids('c', 90), { meta, tags: ids('t') })).toBe(true);
  expect(await register([])).toBe(true);
});

test('the size warning stays if any part did not fit, and ends when all parts fit', async () => {
  const { compare, catalog } = await start({ rowsMax: 300 });
  const checks = ids('a', 290).map((id) => checkOf(id));
  await compare([], checks);
  await compare([], [...ids('b', 20).map((id) => checkOf(id)), ...checks]);
  expect(catalog.check('web', '_agent_size_limit')).toBeDefined();
  expect(await compare([], checks)).toBe(true);
});

test('a comparison continues after the rate limit has stopped one of its parts', async () => {
  const { compare } = await start({ bytesMax: 120_000, bytesPerSecond: 20_000 });
  const checks = ids('a').map((id) => checkOf(id));
  await compare([], checks);
  expect(
    await compare(
      [],
      checks.map((check) => ({ ...check, output: 'x'.repeat(1_200) })),
    ),
  ).toBe(true);
});

test('one request of a host changes a bounded number of rows', async () => {
  const { cluster, server, register } = await start();
  const whole = { ...head, services: [], checks: ids('a').map((id) => checkOf(id)) };
  await expect(until(cluster, server.call('journal.compare', whole))).rejects.toMatchObject({
    code: 'TOO_LARGE',
  });
  await register(ids('a', 251));
  const records = ids('', 20).map((_, at) => turned(at + 2, 'a0', at % 2 ? 'passing' : 'critical'));
  const deliver = async () =>
    (await until(cluster, server.call('journal.deliver', { ...head, records }))).revision;
  expect([await deliver(), await deliver()]).toEqual([9, 17]);
});

test('a node at its limit of services gets a warning, and can still change and replace services', async () => {
  const { register, catalog } = await start({ servicesMax: 2 });
  expect(await register(['a', 'b', 'c'])).toBe(false);
  expect(catalog.servicesOf('web').map(({ id }) => id)).toEqual(['a', 'b']);
  expect(catalog.check('web', '_agent_size_limit')?.output).toContain(
    '2 services (limits.node_max_services)',
  );
  expect(await register(['c', 'b'], { tags: ['new'] })).toBe(true);
  expect(catalog.check('web', '_agent_size_limit')).toBeUndefined();
});

test('the warning names the refused services of all parts', async () => {
  const { leader, register, catalog } = await start();
  await register([]);
  leader.consensus.fsm.state.enrolledNodes.set('web', {
    node: 'web',
    nodeId: 'id-web',
    services: ['a*'],
  } as never);
  const warning = () => catalog.check('web', '_agent_service_refused')?.output;
  await register(['first', ...ids('a'), 'last']);
  expect(warning()).toContain('services: first, last.');
  await register(ids('b'));
  expect(warning()).toContain('services: b0, b1, b10, b100, b101 and many more.');
  expect(await register(ids('a'))).toBe(true);
});

test('ids that do not fit into one request are sent in ranges, which remove only obsolete rows', async () => {
  const { compare, catalog } = await start({ rowsMax: 10, bytesMax: 1e9, bytesPerSecond: 1e9 });
  const checks = ids('b', 9_000).map((id) => checkOf(id.padEnd(500, '-'), { name: 'long' }));
  const kept = [checks[0]!, checks[5_000]!, checks[8_999]!];
  const obsolete = ['a', 'b5', 'c'];
  await compare([], [...kept, ...obsolete.map((id) => checkOf(id))]);
  const rows = () => kept.map(({ id }) => catalog.check('web', id)!.createIndex);
  const before = rows();
  await compare([], checks);
  expect(rows()).toEqual(before);
  expect(obsolete.filter((id) => catalog.check('web', id))).toEqual([]);
});

const shops = ids('s', 130);
const checksOfShops = (prefix: string, status: OwnCheck['status']) =>
  shops.map((serviceId) => checkOf(prefix + serviceId, { serviceId, status }));
const failing = (id: string, serviceId = '') => checkOf(id, { serviceId, status: 'critical' });
const passingShops = checksOfShops('', 'passing');

test.each<[string, string[], OwnCheck[], OwnCheck[]]>([
  ['their checks are renamed', shops, checksOfShops('a', 'critical'), checksOfShops('b', 'critical')],
  ['a check of the node is renamed', shops, [failing('a'), ...passingShops], [failing('b'), ...passingShops]],
  [
    'their checks replace one of the node',
    shops,
    [failing('a'), ...passingShops],
    checksOfShops('', 'critical'),
  ],
  [
    'the node recovers and their checks fail',
    shops,
    [failing('a'), ...passingShops],
    [checkOf('a'), ...checksOfShops('', 'critical')],
  ],
  [
    'one request needs several commands',
    ['s'],
    [failing('a', 's'), ...ids('x').map((id) => checkOf(id))],
    [failing('b', 's')],
  ],
])('failing services of a full node never count as healthy while %s', async (_, names, before, after) => {
  const { compare, catalog } = await start({ rowsMax: names.length + before.length + 1 });
  const services = names.map((id) => serviceOf(id));
  expect(await compare(services, before)).toBe(true);
  const { discovery } = catalog;
  const update = discovery.update.bind(discovery);
  const healthy: string[] = [];
  vi.spyOn(discovery, 'update').mockImplementation((...given) => {
    update(...given);
    healthy.push(...names.filter((name) => discovery.of(name)?.down.size !== 1));
  });
  expect(await compare(services, after)).toBe(true);
  expect(healthy).toEqual([]);
});
