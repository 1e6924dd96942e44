/**
 * `npm run fixtures`: runs a cluster of one server and one client agent, and keeps its files for all later
 * releases. `test/e2e/release-fixtures.test.ts` loads them. Their keys and tokens belong to no real cluster.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import type { ClusterIdentity } from '../../proto/rpc/rpc.ts';
import { RealDisk } from '../../proto/runtime/disk/disk.ts';
import { hostClock } from '../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../proto/runtime/host-random.ts';
import { DataFolder } from '../../proto/runtime/store/data-dir.ts';
import { Consensus } from '../../server/raft/consensus/consensus.ts';
import { SkippedEntries } from '../../server/raft/consensus/skipped-entries.ts';
import { type EnrolledHost, EnrolledHosts } from '../e2e/enrolled-hosts.ts';
import { silent } from '../server/fakes.ts';
import { contentOf, type Expected, eventsOf, request } from './fixture-cluster.ts';
import { pathToWrite } from './releases.ts';

const hosts = new EnrolledHosts();
afterAll(() => hosts.stop());

test('write the data directories, a snapshot and a backup of this release', async () => {
  const [expectedFile, serverFile, clientFile, snapshotFile, backupFile] = [
    'expected.json',
    'server.tar.gz',
    'client.tar.gz',
    'snapshot.snap',
    'server.backup',
  ].map(pathToWrite);
  // These ports are below `firstPort`, so that no test gets them.
  const server = await hosts.add('server', { http: 23_500, serf: 23_501, server: 23_502, dns: 23_503 });
  const client = await hosts.add('client', { http: 23_510, serf: 23_511, server: 23_512, dns: 23_513 });
  await run(server, 'init', ...server.flags);
  server.start();
  expect(await client.enroll(server)).toMatch(/^0 /);
  client.start();
  const check = { Name: 'orders', TTL: '876000h', Status: 'passing' };
  await expect.poll(() => request(client, 'PUT', 'agent/check/register', check)).toBeNull();
  await expect.poll(() => server.runInProcess('checks', 'client')).toContain('orders');

  // Half of the content ends up in a Raft snapshot, and half in the Raft log after it.
  await fill(server, 1);
  await server.agent!.stop();
  await takeRaftSnapshot(server);
  server.start();
  await expect.poll(() => server.runInProcess('operator', 'raft', 'list-peers')).toContain('leader');
  await fill(server, 2);
  await expect.poll(() => request(client, 'GET', 'agent/checks')).toHaveProperty('disk-2');

  const content = await contentOf(server);
  for (const [name, rows] of Object.entries(content)) expect(rows, name).toHaveLength(2);
  await run(server, 'snapshot', 'save', snapshotFile!);
  await run(server, 'backup', backupFile!);
  const events = await eventsOf(server);
  await server.agent!.stop();
  // No server gets this failure, so it is only in the journal of the client agent. The later result replaces
  // it in the saved state.
  await request(client, 'PUT', 'agent/check/fail/orders?note=only-in-the-journal');
  await request(client, 'PUT', 'agent/check/pass/orders');
  await client.agent!.stop();

  execFileSync('tar', ['-czf', serverFile!, '-C', server.home, 'etc', 'data']);
  execFileSync('tar', ['-czf', clientFile!, '-C', client.home, 'etc', 'data']);
  const placeOf = ({ home, ports }: EnrolledHost) => ({ home, ports });
  const expected: Expected = { hosts: { server: placeOf(server), client: placeOf(client) }, content, events };
  writeFileSync(expectedFile!, `${JSON.stringify(expected, null, 1)}\n`);
});

async function run(host: EnrolledHost, ...args: string[]): Promise<void> {
  expect(await host.run(...args)).toMatch(/^0 /);
}

/** Stores one thing of each kind, with the number in its name. */
async function fill(server: EnrolledHost, number: number): Promise<void> {
  const put = (path: string, body: unknown) => request(server, 'PUT', path, body);
  await put(`kv/settings/${number}?flags=${number}`, { text: 'Grüße' });
  await put('catalog/register', {
    Node: `printer-${number}`,
    Address: `192.0.2.${number}`,
    Service: { Service: 'printing', Port: 631, Tags: ['color'] },
    Check: { CheckID: 'paper', Name: 'Paper', ServiceID: 'printing', Status: 'critical', Output: 'empty' },
  });
  // A session needs the node of the server, which is alive again a moment after a restart.
  await expect
    .poll(() => put('session/create', { Name: `session-${number}`, TTL: '1h' }))
    .toHaveProperty('ID');
  await put('events/notes', { text: `Deployed version ${number}`, node: `printer-${number}` });
  await put('acl/policy', { Name: `reader-${number}`, Rules: 'key_prefix "" { policy = "read" }' });
  await put('acl/token', { Description: 'reader', Policies: [{ Name: `reader-${number}` }] });
  await put(`events/cursors/pager-${number}`, { Offset: number });
  await run(
    server,
    'silence',
    'add',
    '--node',
    `printer-${number}`,
    '--cron',
    '0 3 * * 0',
    '--for',
    '2h',
    '--reason',
    'cleaning',
  );
  const definitions = {
    fleet_checks: [{ id: `disk-${number}`, disk: '/', interval: '1h' }],
    targets: [
      {
        name: `blog-${number}`,
        title: `Blog ${number}`,
        checks: [{ id: 'port', tcp: '127.0.0.1:1', interval: '1h' }],
      },
    ],
  };
  const ofPage = {
    cron_jobs: [{ name: `backup-${number}`, every: '24h' }],
    notify: {
      receivers: [{ name: `hook-${number}`, type: 'webhook', url: 'http://127.0.0.1:1/', default: true }],
    },
  };
  writeFileSync(`${server.home}/fleet.json`, JSON.stringify(definitions));
  writeFileSync(`${server.home}/page.json`, JSON.stringify(ofPage));
  await run(server, 'apply', `${server.home}/fleet.json`);
  await run(server, 'apply', '--for-page', `${server.home}/page.json`);
}

/**
 * Runs Raft on the data directory of a stopped server until it has taken a snapshot. An agent would wait for
 * 16,384 entries.
 */
async function takeRaftSnapshot({ home }: EnrolledHost): Promise<void> {
  const host = { disk: new RealDisk(), clock: hostClock(), random: hostRandom() };
  const folder = await DataFolder.open(`${home}/data`, host);
  const consensus = await Consensus.open(folder.meta.clusterIdentity as ClusterIdentity, {
    ...host,
    id: folder.meta.nodeId,
    folders: {
      raft: folder.part('raft'),
      events: folder.part('events'),
      snapshots: folder.part('snapshots'),
    },
    logger: silent,
    skipped: new SkippedEntries(folder),
    send: () => {},
    rpc: () => expect.unreachable('there is no other server'),
    defer: setImmediate,
    onHalt: (error) => expect.unreachable(error.message),
  });
  const lastIndex = consensus.storage.lastIndex();
  consensus.raftNode.start();
  await expect.poll(() => consensus.fsm.state.index).toBeGreaterThanOrEqual(lastIndex);
  consensus.snapshotter.take();
  await expect.poll(() => consensus.snapshots.newest?.header.meta.index).toBeGreaterThanOrEqual(lastIndex);
  await consensus.stop();
}
