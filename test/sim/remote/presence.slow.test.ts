/** What the servers record about remote hosts, beyond the numbered scenarios. */
import { expect, test } from 'vitest';
import { hashSecret } from '../../../proto/acl/secret.ts';
import { callLeader } from '../system/applying.ts';
import { enrollingHost } from '../system/enrollment.ts';
import { minuteMs, started } from './scenario.ts';

test('idle remote hosts add nothing to the Raft log, although their rows differ from what they send', async () => {
  const hosts = { r1: { site: 'lisbon', file: { node_meta: { rack: '1' } } }, r2: {} };
  const { cluster, run } = await started({ servers: 1, hosts });
  const index = () => cluster.host('s1').api!.raftStatus()!.last_log_index;
  await run(3 * minuteMs);
  const before = index();
  await run(5 * minuteMs);
  expect(index()).toBe(before);
});

test('a quick boot is logged afterwards, and a quick restart of a killed agent is not', async () => {
  const { cluster, observer, run } = await started({ servers: 1, hosts: { r1: {}, r2: {} } });
  cluster.host('r1').end('power');
  cluster.host('r2').end('kill');
  await run(25_000);
  for (const host of cluster.remotes) host.start();
  await run(80_000);
  expect(observer.logged(/^node\./)).toEqual(['node.failed r1', 'node.recovered r1']);
  expect(observer.event('node.recovered r1')).toMatchObject({
    Cause: 'late',
    Evidence: { Absence: 'host_crashed' },
  });
});

test('a remote host that stops while there is no server to decide has left', async () => {
  const { cluster, system, observer, run } = await started({ hosts: { r1: {} } });
  system.leader!.end('power');
  cluster.host('r1').shutDown();
  await run(80_000);
  expect(observer.logged(/^node\.\w+ r1/)).toEqual(['node.left r1']);
});

test('after `rollcall leave`, a remote host is not expected back', async () => {
  const hosts = { r1: { file: { missing_after: '30s' } } };
  const { cluster, observer, run } = await started({ servers: 1, hosts });
  void cluster.host('r1').api!.leave();
  await run(5_000);
  cluster.host('r1').end('power');
  await run(80_000);
  expect(observer.logged(/^node\./)).toEqual(['node.left r1']);
  expect(observer.told()).toEqual([]);
});

test('a client agent can become a remote agent without an orderly stop, and a client agent again', async () => {
  const { cluster, system, observer, run } = await started({ servers: 1, clients: 1 });
  const host = cluster.host('a1');
  const { configure, hostPorts } = host;
  const certificate = system.tcp.certificates.get(host.host.site)!;
  await cluster.enroll({ a1: { site: 'lisbon' } });
  host.end('kill');
  host.start();
  await run(90_000);
  expect(await cluster.catalog()).toMatchObject({ a1: 'alive' });
  observer.mark();
  host.stop();
  await run(5_000);
  const applicant = { host: enrollingHost(host), joinSecretHash: hashSecret('client'), clusterId: '' };
  await callLeader(system, 'enrollment.enroll', applicant);
  Object.assign(host, { configure, hostPorts, certificate: undefined });
  system.tcp.certificates.set(host.host.site, certificate);
  host.start();
  await run(90_000);
  host.end('power');
  await run(20_000);
  expect(observer.logged(/^node\.(?!enrolled)\w+ a1/)).toEqual([
    'node.left a1',
    'node.joined a1',
    'node.updated a1',
    'node.failed a1',
  ]);
});
