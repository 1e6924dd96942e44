/**
 * What a stolen remote host and a stranger can do. The numbers are those of the scenarios in README.md;
 * `../liar` tries random lies.
 */
import { expect, test } from 'vitest';
import { connectRpc, makeRpcHost, type RpcConnection } from '../../../proto/rpc/client.ts';
import { refusalsPerAddressMax } from '../../../server/api/enrollment/exchanges.ts';
import { VirtualProcess } from '../machine/process.ts';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { gossipKey, tokenOf, tokenPurposes } from '../system/enrollment.ts';
import type { SystemHost } from '../system/host.ts';
import { type RemoteCluster, sharedName } from './cluster.ts';
import { started } from './scenario.ts';
import { badAttempts, flood } from './strangers.ts';

/** Resolves with the result, or with the error. */
async function outcome<T>(cluster: RemoteCluster, promise: Promise<T>): Promise<T | Error> {
  const settled = promise.catch((error: Error) => error);
  await cluster.run(3_000);
  return settled;
}

/** Connects as a program of its own, with the certificate of `host`. */
function connectAs(cluster: RemoteCluster, host: SystemHost, port: 'remote' | 'rpc'): Promise<RpcConnection> {
  const { system } = cluster;
  const clock = new VirtualProcess(system.clock);
  const identity = {
    kind: host.isServer ? 'server' : 'agent',
    node: host.name,
    nodeId: host.api!.facts.nodeId,
    clusterId: '',
  } as const;
  const lan = system.tcp.ofProcess(host.host, clock);
  const dial = () => cluster.networkOf(host, clock).dial(`https://${sharedName}`);
  const own = makeRpcHost({
    clock,
    random: system.random.fork('stranger'),
    network: port === 'remote' ? { ...lan, dial } : lan,
    keys: () => (host.keys.length > 0 ? [gossipKey] : []),
    identity: () => identity,
    onBug: (error) => system.noteBug('the stranger', error),
  });
  return connectRpc({ host: system.leader!.host.site, port: 8300 }, own);
}

test('26: a stolen host reads no other node, and registers only the services of its join token', async () => {
  const services = ['till', 'db'].map((name) => ({ name, address: '192.0.2.1', port: 80 }));
  const hosts = { r1: { site: 'lisbon', services: ['till'] }, r2: { site: 'lisbon' } };
  const { cluster, system, run } = await started({ servers: 1, clients: 1, hosts });
  for (const host of cluster.remotes) {
    host.stop();
    await run(3_000);
    const file = { services, node_meta: { role: 'probe' } };
    await cluster.configure(host, file);
    host.start();
  }
  const from = { select: { meta: { role: 'probe' } } };
  await apply(system, { targets: [targetOf(system, 'printer', { from }), targetOf(system, 'router')] });
  await run(20_000);
  const all = { query: { of: 'all' }, mode: 'stale', maxStaleMs: null } as const;
  const { rows } = await callLeader(system, 'catalog.query', all);
  expect(
    rows.services.filter(({ node }) => node.startsWith('r')).map(({ node, name }) => `${node} ${name}`),
  ).toEqual(['r1 till']);
  // The host chooses its own metadata, so only its name or its site can select it for a target.
  expect(
    ['printer', 'router'].flatMap((name) => system.devices.checkers(name, cluster.remotes, 60_000)),
  ).toEqual([]);

  const stolen = cluster.host('r1');
  const connection = (await outcome(cluster, connectAs(cluster, stolen, 'remote'))) as RpcConnection;
  for (const purpose of tokenPurposes) {
    const answer = await outcome(
      cluster,
      connection.call('catalog.query', all, { token: tokenOf('r1', purpose) }),
    );
    const read =
      answer instanceof Error
        ? []
        : [...answer.rows.nodes.map(({ name }) => name), ...answer.rows.checks.map(({ node }) => node)];
    expect([...new Set(read)], purpose).toEqual(purpose === 'dns' ? expect.toBeOneOf([[], ['r1']]) : ['r1']);
  }
});

test('26: a stolen host gets the fleet checks of any metadata, but not those of another name or site', async () => {
  const { cluster, system } = await started({ servers: 1, hosts: { r1: { site: 'lisbon' } } });
  const check = { tcp: 'db:5432', interval: '5s' };
  const selectors = {
    'by-meta': { meta: { role: 'db' } },
    'by-name': { node: ['db-*'], meta: { role: 'db' } },
    'by-site': { meta: { site: 'porto', role: 'db' } },
    'not-by-site': { meta: { site: '!*', role: 'db' } },
  };
  const fleet_checks = Object.entries(selectors).map(([id, select]) => ({ id, select, ...check }));
  await apply(system, {
    fleet_checks: [...fleet_checks, { id: 'by-service', service_id: 'db', ...check }],
  });
  const stolen = cluster.host('r1');
  const connection = (await outcome(cluster, connectAs(cluster, stolen, 'remote'))) as RpcConnection;
  const params = {
    node: 'r1',
    nodeId: stolen.api!.facts.nodeId,
    meta: { role: 'db', site: 'porto' },
    digest: '',
  };
  const answer = await outcome(
    cluster,
    connection.call('fleet.work', params, { token: tokenOf('r1', 'agent') }),
  );
  if (answer instanceof Error) throw answer;
  expect(answer.work!.checks.map(({ definition }) => definition.id).sort()).toEqual([
    'by-meta',
    'by-service',
  ]);
});

test('26: force-leave ends the connection of a stolen host, and it cannot return', async () => {
  const { cluster, system, observer, run } = await started({ hosts: { r1: {} } });
  system.onEnd = (host) => host.host.kill();
  await callLeader(system, 'node.retire', { node: 'r1', evenIfAlive: true });
  await run(5_000);
  expect(cluster.proxy.connections).toEqual([]);
  observer.mark();
  cluster.host('r1').programs[0]!.isUp = false;
  await run(90_000);
  expect(observer.everything()).toEqual([]);
  expect((await cluster.catalog()).r1).not.toBe('alive');
});

test('27: each port refuses the certificates of the other, without a word about the cluster', async () => {
  const { cluster, observer, run } = await started({ servers: 1, clients: 1, hosts: { r1: {} } });
  const attempts = [
    ...Array.from({ length: 100 }, () => connectAs(cluster, cluster.host('a1'), 'remote')),
    connectAs(cluster, cluster.host('s1'), 'remote'),
  ];
  const refusals = await outcome(cluster, Promise.all(attempts.map((attempt) => attempt.catch(String))));
  expect(new Set(refusals as unknown[])).toEqual(
    new Set([expect.stringMatching(/only the certificates of remote agents/)]),
  );
  expect(String(refusals)).not.toMatch(/\bs1\b|dc1|\d\.\d\.\d+-/);
  expect(String(await outcome(cluster, connectAs(cluster, cluster.host('r1'), 'rpc')))).toMatch(
    /accepts no remote agents/,
  );
  await run(70_000);
  expect(observer.everything()).toEqual([]);
});

test('27: a flood of wrong join tokens is refused, fills neither the log nor Raft, and keeps no host out', async () => {
  const { cluster, system, observer, run } = await started({ hosts: { r1: {} } });
  const url = `https://${sharedName}`;
  const lastIndex = () => Number(system.leader!.api!.raftStatus()!.last_log_index);
  const [before, { dials }] = [lastIndex(), cluster.link('r1')];
  const answers = (await outcome(cluster, flood(cluster, url, badAttempts(300)))) as string[];
  expect(new Set(answers.map((answer) => JSON.parse(answer).outcome))).toEqual(new Set(['refused']));
  expect(answers.join()).not.toMatch(/\b[sr]\d\b|dc1/);
  expect(lastIndex() - before).toBeLessThan(3);
  const logged = system.timeline.filter((line) => line.includes('did not enroll stranger'));
  expect(logged).toHaveLength(system.servers.length * refusalsPerAddressMax);
  expect(observer.everything()).toEqual([]);
  // Behind the reverse proxy, this host has the same address as the flood. Its secret is the one that
  // `enroll` gave `r1`.
  const valid = await outcome(cluster, flood(cluster, url, [{ secret: '{}', role: 'remote' }]));
  expect(String(valid)).toContain('grantedRemote');
  await run(70_000);
  expect(observer.logged(/r1/)).toEqual([]);
  expect(cluster.link('r1').dials).toBe(dials);
});

test('a secret is withheld from a host that has chosen its name, and the operator is told', async () => {
  const { cluster, system, run } = await started({ servers: 1, hosts: { r1: { site: 'lisbon' } } });
  const notes = 'https://app:hunter22@db.example/';
  const check = { id: 'db', name: 'db', tcp: 'cloud:443', interval: '5s', notes };
  const applyFor = async (select: object) => {
    const { warnings } = await apply(system, {
      fleet_checks: [{ ...check, select }],
      targets: [{ name: 'shop-db', checks: [check], from: { select } }],
    });
    await run(40_000);
    const all = { query: { of: 'all' }, mode: 'stale', maxStaleMs: null } as const;
    const { rows } = await callLeader(system, 'catalog.query', all);
    const checks = rows.checks.filter(({ id }) => id === 'db');
    return { warnings, results: checks.map((row) => `${row.node} ${row.status} ${row.output}`).sort() };
  };
  expect(await applyFor({ node: 'r*' })).toEqual({
    warnings: [
      expect.stringContaining('db: will not run on r1, because it contains a secret'),
      expect.stringContaining('shop-db: r1 will not check the target, because it contains a secret'),
      expect.stringContaining('shop-db: no other agent matches'),
    ],
    results: [
      expect.stringMatching(/^r1 warning .*contains a secret/),
      expect.stringMatching(/^shop-db stale .*r1 will not check/s),
    ],
  });
  expect(await applyFor({ site: 'lisbon' })).toEqual({
    warnings: [],
    results: [expect.stringMatching(/^r1 passing/), expect.stringMatching(/^shop-db passing/)],
  });
  const stolen = cluster.host('r1');
  const connection = (await outcome(cluster, connectAs(cluster, stolen, 'remote'))) as RpcConnection;
  const params = { node: 'R1', nodeId: stolen.api!.facts.nodeId, meta: {}, digest: '' };
  const answer = await outcome(
    cluster,
    connection.call('fleet.work', params, { token: tokenOf('r1', 'agent') }),
  );
  expect(String(answer)).toContain('only its own checks');
});
