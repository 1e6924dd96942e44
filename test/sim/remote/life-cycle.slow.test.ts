/** Remote hosts in an upgrade and in a restore, and a client agent that becomes a remote agent. */
import { expect, test } from 'vitest';
import { applicant, joinTokenOf } from '../../server/api/enrollment/fixtures.ts';
import { callLeader } from '../system/applying.ts';
import { tokenOf } from '../system/enrollment.ts';
import { siteOf } from './cluster.ts';
import { minuteMs, started } from './scenario.ts';

test('28: client agents list the remote hosts', async () => {
  const { cluster, run } = await started({ servers: 1, clients: 1 });
  for (const host of await cluster.enroll({ r1: { site: 'lisbon' } })) host.start();
  await run(15_000);
  const params = { query: { of: 'nodes' }, mode: 'stale', maxStaleMs: null } as const;
  const answer = cluster.host('a1').api!.rpc.call('catalog.query', params, { token: tokenOf('a1', 'admin') });
  await run(1_000);
  expect((await answer).rows.nodes).toContainEqual(expect.objectContaining({ name: 'r1', state: 'alive' }));
});

test('28: the evidence of a failure names the witnesses and the node, and the catalog has no address', async () => {
  const { cluster, system, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 2) });
  cluster.link('lisbon').isUp = false;
  await run(70_000);
  for (const node of ['lisbon', 'lisbon-1', 'lisbon-2'])
    expect(observer.event(`node.failed ${node}`).Evidence).toMatchObject({
      Witnesses: ['s1'],
      Address: node,
    });
  const params = { query: { of: 'nodes' }, mode: 'stale', maxStaleMs: null } as const;
  const { nodes } = (await callLeader(system, 'catalog.query', params)).rows;
  expect(nodes.filter(({ address }) => address !== '').map(({ name }) => name)).toEqual(['s1']);
});

test('remote agents return by themselves to a server that was restored from an older disk, and a dead one fails', async () => {
  const { cluster, observer, run } = await started({
    servers: 1,
    hosts: { r1: {}, r2: {}, ...siteOf('lisbon', 2) },
  });
  const server = cluster.host('s1');
  const image = server.takeImage();
  cluster.host('r1').programs[0]!.isUp = false;
  cluster.host('r2').end('power');
  await run(2 * minuteMs);
  server.restore(image);
  await run(2 * minuteMs);
  observer.mark();
  server.start();
  await run(90_000);
  expect(await cluster.catalog()).toMatchObject({
    r1: 'alive',
    'r1/shop': 'critical',
    r2: 'failed',
    lisbon: 'alive',
    'lisbon-1': 'alive',
  });
  expect(observer.logged(/^node\.failed [rl]/)).toEqual(['node.failed r2']);
});

test('a host that the restored server lacks is enrolled again with its site, but not a host that was removed', async () => {
  const { cluster, system, run } = await started({ servers: 1, hosts: { r1: {}, stolen: {} } });
  const server = cluster.host('s1');
  await callLeader(system, 'node.retire', { node: 'stolen', evenIfAlive: true });
  await run(5_000);
  const image = server.takeImage();
  for (const host of await cluster.enroll(siteOf('lisbon', 2))) host.start();
  // With this change, r1 sees an index that later proves the restore.
  cluster.host('r1').programs[0]!.isUp = false;
  await run(20_000);
  server.restore(image);
  cluster.host('lisbon-1').programs[0]!.isUp = false;
  server.start();
  // A host that has asked before that proof asks again after a minute.
  await run(2 * minuteMs);
  const catalog = await cluster.catalog();
  expect(catalog).toMatchObject({ lisbon: 'alive', 'lisbon-1/shop': 'critical', 'lisbon-2': 'alive' });
  expect(catalog.stolen).not.toBe('alive');
});

test('a client agent that becomes a remote agent keeps its node and its history', async () => {
  const { cluster, system, observer, run } = await started({ clients: 1 });
  const host = cluster.host('a1');
  const { nodeId } = host.api!.facts;
  host.programs = [{ name: 'shop', port: 80, isUp: true }];
  void host.reload();
  await run(10_000);
  host.stop();
  await run(5_000);
  await cluster.enroll({ a1: { site: 'lisbon' } });
  host.start();
  await run(2 * minuteMs);
  expect(host.api!.facts.nodeId).toBe(nodeId);
  expect(observer.logged(/^node\.(?!enrolled)\w+ a1/)).toEqual([
    'node.left a1',
    'node.joined a1',
    'node.updated a1',
  ]);
  expect(await cluster.catalog()).toMatchObject({ a1: 'alive', 'a1/shop': 'passing', lisbon: 'alive' });
  const query = { kind: 'node', name: 'a1', sinceWallMs: 0, dayStartsWallMs: [] } as const;
  const { spans } = await callLeader(system, 'availability.read', query);
  expect(observer.secondsAt(new Date(spans[0]!.fromWallMs).toISOString())).toBeLessThan(0);
  expect(observer.told()).toEqual([]);
  host.end('power');
  observer.mark();
  await run(70_000);
  expect(observer.event('node.failed a1').seconds).toBeGreaterThan(49);
});

test('a failed host that is replaced stays a problem, and its old disk is locked out', async () => {
  const { cluster, system, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 2) });
  const token = joinTokenOf('rebuild', { role: 'remote', site: 'lisbon', mayReplace: true });
  await callLeader(system, 'joinToken.createLimited', { ...token, ttlMs: 60 * minuteMs });
  cluster.host('lisbon-1').end('power');
  await run(2 * minuteMs);
  const rebuilt = { ...applicant('lisbon-1', 'rebuild', 'remote', 'new key'), clusterId: '' };
  expect((await callLeader(system, 'enrollment.enroll', rebuilt)).refusal).toBeNull();
  cluster.host('lisbon-1').start();
  await run(2 * minuteMs);
  expect(await cluster.catalog()).toMatchObject({ 'lisbon-1': 'failed', lisbon: 'alive' });
  expect(observer.told()).toEqual(['firing lisbon-1']);
});
