/** What receivers are told about hosts after the only server was restored from a backup. */
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { loadArchive } from '../../../agent/cli/backup/saved-state.ts';
import { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import { writeArchive } from '../../../proto/runtime/store/snapshot-archive.ts';
import { restoreCluster, type SavedCluster } from '../../../server/raft/consensus/restore-cluster.ts';
import { SimDisk } from '../machine/disk.ts';
import { apply, callLeader, targetOf } from '../system/applying.ts';
import { enrollingHost } from '../system/enrollment.ts';
import { type RemoteCluster, siteOf } from './cluster.ts';
import { started } from './scenario.ts';

async function backUp(cluster: RemoteCluster): Promise<SavedCluster> {
  const stream = Readable.from(cluster.host('s1').api!.rpc.stream('snapshot.save', { stale: false }));
  const [[head, ...pieces]] = await Promise.all([stream.toArray(), cluster.run(1_000)]);
  const bytes = Readable.from(pieces.map((piece) => piece.bytes));
  return loadArchive('backup', writeArchive({ ...head, bytes }));
}

/** Does what `rollcall restore` does on an empty disk, and starts the server. */
async function restore(cluster: RemoteCluster, backup: SavedCluster): Promise<void> {
  const { clock, random } = cluster.system;
  const server = cluster.host('s1');
  const disk = new SimDisk({ random });
  const folder = await DataFolder.open('data', { disk, random, clock });
  await restoreCluster({ folder, disk, random }, backup, {
    host: { ...enrollingHost(server), publicKey: btoa('new key') },
    datacenter: 'dc1',
    address: `${server.host.site}:8300`,
    wallMs: clock.wallMs(),
  });
  server.restore(disk);
  server.start();
}

test.each([
  ['by themselves', []],
  ['with the link of the servers', ['r2']],
])('hosts that failed %s before the backup, recovered and failed again are notified', async (_, others) => {
  const hosts = { r1: {}, r2: {}, ...siteOf('lisbon', 1) };
  const { cluster, observer, run } = await started({ servers: 1, clients: 1, hosts });
  const down = ['a1', 'r1', 'lisbon-1'];
  for (const name of [...down, ...others]) cluster.host(name).end('power');
  await run(80_000);
  const backup = await backUp(cluster);
  for (const name of [...down, ...others]) cluster.host(name).start();
  await run(30_000);
  for (const name of down) cluster.host(name).end('power');
  await restore(cluster, backup);
  observer.mark();
  await run(75_000);
  const firing = observer.told().filter((line) => line.startsWith('firing'));
  expect(firing.sort()).toEqual(['firing a1', 'firing lisbon', 'firing r1']);
  expect(observer.message('firing a1').text).toContain('may be out of date');
});

test.each([
  ['before', 150_000],
  ['after', 0],
])('a site that fails %s the backup still stands for its device and its cron job', async (_, downMs) => {
  const { cluster, system, observer, run } = await started({ servers: 1, hosts: siteOf('lisbon', 1) });
  await apply(system, {
    targets: [targetOf(system, 'printer', { from: { select: { site: 'lisbon' } } }, { interval: '10s' })],
    cron_jobs: [{ name: 'sync', every: '1m', grace: '20s' }],
  });
  const secret = (await callLeader(system, 'cron.secrets', {})).secrets[0]![1];
  const till = cluster.host('lisbon-1');
  void till.api!.cronReports.submit({ secret, body: '', runId: '', isPost: false, signal: 'success' });
  await run(20_000);
  till.end('power');
  await run(downMs);
  await restore(cluster, await backUp(cluster));
  observer.mark();
  await run(180_000);
  expect(observer.told()).toEqual(['firing lisbon', 'restored lisbon']);
});

test('a check of the lost server that its parent held back is not notified as over', async () => {
  const { cluster, system, observer, run } = await started({ servers: 1, hosts: {} });
  const check = { tcp: 'gone:80', interval: '5s', start_period: '0s' };
  await apply(system, { targets: [{ name: 'router', checks: [{ id: 'port', ...check }] }] });
  await run(30_000);
  await apply(system, { fleet_checks: [{ id: 'kid', ...check, depends_on: [{ node: 'router' }] }] });
  await run(120_000);
  expect(observer.told()).toEqual(['firing router/port']);
  await restore(cluster, await backUp(cluster));
  observer.mark();
  await run(60_000);
  expect(observer.told()).toEqual([]);
});
