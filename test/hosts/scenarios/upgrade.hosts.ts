/**
 * An operator follows the upgrade guide while the cluster is under load: from the previous release to this
 * version, back, up again, and the finalization. The operator then follows
 * the guide to hosts behind NAT. A client agent and a remote agent stay on the previous release. At the end
 * all servers are lost, and the remote agents return to a restored server.
 */
import { copyFile } from 'node:fs/promises';
import { afterAll, expect } from 'vitest';
import type { Diagnosis } from '../../../proto/schema/doctor-finding.ts';
import {
  agentPid,
  checksOf,
  enroll,
  failuresIn,
  get,
  init,
  leaderName,
  put,
  waitUntilHealthy,
} from '../cluster.ts';
import type { Outcome } from '../commands.ts';
import { documentedBlock, documentedCommand, follow } from '../documents.ts';
import type { Host } from '../host.ts';
import { Load } from '../load.ts';
import {
  copyPackage,
  currentRelease as current,
  install,
  previousRelease,
  type Release,
} from '../packages.ts';
import { Subscriber, Webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('upgrade');
const { step, router } = scenario;
const server1 = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const server2 = scenario.host('server-2', { interfaces: { eth0: '10.20.0.12' } });
const server3 = scenario.host('server-3', { interfaces: { eth0: '10.20.0.13' } });
const web = scenario.host('web-1', { interfaces: { eth0: '10.20.0.21' } });
const newServer = scenario.host('server-4', { interfaces: { eth0: '10.20.0.14' } });
const till1 = scenario.host('till-1', { interfaces: { eth0: '192.168.1.51' } });
const till2 = scenario.host('till-2', { interfaces: { eth0: '192.168.1.52' } });
const servers = [server1, server2, server3];
const webhook = new Webhook();
const subscriber = new Subscriber(web);
const previous = previousRelease();
const upgradeGuide = 'docs/how-to/upgrade.md';
const natGuide = 'docs/how-to/add-hosts-behind-nat.md';
const remotePort = 8443;
const asAdmin = { user: 'admin' } as const;
let remoteToken: string;
let load: Load | undefined;
afterAll(() => load?.stop());

step('the previous release makes a cluster', async () => {
  await Promise.all([...servers, web].map((host) => install(host, 'deb', previous)));
  await webhook.start(router, []);
  const { tokens } = await init(server1);
  for (const host of [server2, server3]) await enroll(host, tokens.server);
  await enroll(web, tokens.client);
  await waitUntilHealthy(servers, [web]);
  const receiver = '{name: ops, type: webhook, url: "http://hooks.example.com/"}';
  await server1.run(`echo 'notify: {receivers: [${receiver}]}' >notify.yaml && rollcall apply notify.yaml`);
  await subscriber.start(server1);
  load = new Load([...servers, web]);
});

step('while a new server leads old ones, the upgrade cannot be finalized', async () => {
  await follow(server1, upgradeGuide, 'Prepare');
  await installOnServer(server1, current, 'Upgrade the servers');
  await lead(server2);
  expect(await get(server1, '/v1/events/snapshot')).toMatchObject({
    Nodes: expect.arrayContaining([expect.objectContaining({ Node: 'web-1' })]),
  });
  expect(await server1.run('rollcall status')).toMatch(/^Hosts /m);
  await lead(server1);

  const versions = `${previous.version} on server-2, server-3, web-1; ${current.version} on server-1`;
  const members = await byGuide(server1, 'Upgrade the client agents', /^sudo rollcall members/);
  expect(members.output).toContain(versions);
  expect(members.output).toContain('The upgrade is not finalized');
  const { Findings }: Diagnosis = JSON.parse((await put(server3, '/v1/agent/doctor')).output);
  expect(Findings.filter(({ Subject }) => Subject === 'versions')).toMatchObject([
    { Status: 'warning', Message: expect.stringContaining(versions) },
    { Status: 'warning', Message: expect.stringContaining('not finalized') },
  ]);
  expect(await finalize()).toMatchObject({
    exitCode: 1,
    output: expect.stringContaining(`server-2 runs rollcall ${previous.version}, server-3 runs`),
  });
});

step('all hosts are upgraded', async () => {
  for (const server of [server2, server3]) await installOnServer(server, current, 'Upgrade the servers');
  await installByGuide(web, current, 'Upgrade the servers');
  await waitUntilHealthy(servers, [web]);
  await expect.poll(() => get(server1, '/v1/status/upgrade')).toHaveProperty('FinalizesInMs');
});

step('a client agent and a server go back, and that server leads', async () => {
  await installByGuide(web, previous, 'Go back');
  await installOnServer(server1, previous, 'Go back');
  await lead(server1);
  await waitUntilHealthy(servers, [web]);
});

step('the server is upgraded again, and the upgrade is finalized', async () => {
  await installOnServer(server1, current, 'Upgrade the servers');
  expect(await finalize()).toMatchObject({ exitCode: 0, output: expect.stringContaining('is finalized') });
  await waitUntilHealthy(servers, [web]);
  expect(await get(server1, '/v1/events/snapshot?node=web-1')).toMatchObject({ Nodes: [{ Node: 'web-1' }] });
});

step('one server after another is restarted, and each has a leader when systemctl returns', async () => {
  for (const server of servers) {
    await server.run('systemctl restart rollcall');
    expect(await get(server, '/v1/status/leader')).not.toBe('');
  }
});

step('no event is lost or doubled, and nobody was paged', async () => {
  const events = await load!.stopAndVerify(servers, subscriber);
  expect(events.filter((event) => failuresIn([event]).length > 0)).toEqual([]);
  expect(webhook.heard).toEqual([]);
});

step('a host behind NAT joins by the guide, and opens no port to the network', async () => {
  await router.forwardPort(remotePort, server1.interfaces.eth0!);
  await follow(server1, natGuide, 'Open the remote port');
  await waitUntilHealthy(servers, [web]);
  const doctor = documentedCommand(natGuide, 'Test the remote port', /^sudo rollcall doctor/);
  expect(await server1.run(doctor, asAdmin)).toContain(`rollcall.example.com:${remotePort}`);
  const output = await server1.run(documentedBlock(natGuide, 'Create a join token', 'sh'), asAdmin);
  remoteToken = /rollcall1-\S+/.exec(output)![0];
  await addRemoteHost(till1, current);

  const command = documentedCommand(natGuide, 'See that the host has joined', /^sudo rollcall members/);
  expect(await server1.run(command, asAdmin)).toMatch(/^till-1 .*alive +remote .*lisbon/m);
  expect((await server1.attempt(`ping -c 1 -W 1 ${till1.interfaces.eth0}`)).exitCode).toBe(1);
  const sockets = await till1.run('ss --no-header --listening --numeric --tcp --udp --processes');
  const pid = await agentPid(till1);
  const addresses = sockets
    .split('\n')
    .flatMap((line) => (line.includes(`pid=${pid},`) ? line.split(/ +/)[4]! : []));
  expect(addresses).toEqual(['127.0.0.1:8500']);
});

step(
  'the old client agent shows the remote host as a node, and passes on the failure of its site',
  async () => {
    expect(await get(web, '/v1/agent/info')).toMatchObject({ Version: previous.version });
    expect(await get(web, '/v1/catalog/nodes?node-meta=site:lisbon')).toMatchObject([
      { Node: 'lisbon' },
      { Node: 'till-1' },
    ]);
    expect(await checksOf(web, 'till-1')).toMatchObject({ serfHealth: 'passing' });

    await till1.powerOff();
    await expect.poll(() => webhook.heard).toEqual(['firing lisbon']);
    await expect
      .poll(async () => failuresIn(await subscriber.events()))
      .toEqual(expect.arrayContaining(['node.failed lisbon failed', 'node.failed till-1 failed']));
    for (const command of ['status', 'problems', 'why lisbon', 'why till-1', 'events', 'report']) {
      const { output } = await web.attempt(`rollcall ${command}`);
      expect(output, command).toMatch(/lisbon|till-1/);
      expect(output, command).not.toMatch(/undefined|NaN|Error|internal error/);
    }
    for (const node of ['lisbon', 'till-1'])
      expect((await web.attempt(`rollcall why ${node}`)).output).toContain('No server hears');

    await till1.boot();
    await expect.poll(() => webhook.heard).toEqual(['firing lisbon', 'resolved lisbon']);
  },
);

step(
  'after a restore behind the same URL, the remote agents return, also one that the backup lacks',
  async () => {
    await server1.run('rollcall backup /root/rollcall.backup');
    await Promise.all([addRemoteHost(till2, previous), install(newServer)]);
    await copyFile(`${server1.disk}/root/rollcall.backup`, `${newServer.disk}/root/rollcall.backup`);
    const pids = await Promise.all([till1, till2].map(agentPid));
    await Promise.all(servers.map((server) => server.powerOff()));

    const output = await newServer.run('rollcall restore /root/rollcall.backup --allow-outside-writes');
    expect(output).toMatch(
      /The remote hosts \(\d+ in the backup\) return only when \S+rollcall\.example\.com/,
    );
    for (const command of output.match(/sudo systemctl .*/g)!) await newServer.run(command, asAdmin);
    await router.forwardPort(remotePort, newServer.interfaces.eth0!);
    // The backup has till-1 as healthy, so only a new check shows that its agent has returned.
    for (const host of [till1, till2]) {
      await host.write('/etc/rollcall.d/new.yaml', 'checks: [{id: new, ttl: 1h, status: passing}]\n');
      await host.run('systemctl reload rollcall');
      await expect
        .poll(() => checksOf(newServer, host.name))
        .toMatchObject({ serfHealth: 'passing', new: 'passing' });
    }
    expect(await Promise.all([till1, till2].map(agentPid))).toEqual(pids);
    expect(await newServer.run('rollcall export')).toContain('name: ops');
    expect(await get(newServer, '/v1/catalog/nodes?node-meta=site:lisbon')).toMatchObject([
      { Node: 'lisbon' },
      { Node: 'till-1' },
      { Node: 'till-2' },
    ]);
  },
);

/**
 * Installs and enrolls a host as the guide says, and waits until the checks of its package are in the
 * catalog.
 */
async function addRemoteHost(host: Host, release: Release): Promise<void> {
  await install(host, 'deb', release);
  // The default of 60 s would make the scenario slow.
  await host.write('/etc/rollcall.d/timing.yaml', 'remote: {failed_after: 20s}\n');
  await host.run(documentedBlock(natGuide, 'Enroll the host', 'sh').replace('TOKEN', remoteToken), asAdmin);
  await expect
    .poll(() => checksOf(server1, host.name))
    .toMatchObject({ serfHealth: 'passing', 'host-memory': 'passing' });
}

/** Runs the command under a heading of the upgrade guide that matches the pattern. */
function byGuide(host: Host, heading: string, pattern: RegExp): Promise<Outcome> {
  return host.attempt(documentedCommand(upgradeGuide, heading, pattern), asAdmin);
}

/** Installs a release with the command under this heading. */
async function installByGuide(host: Host, release: Release, heading: string): Promise<void> {
  await copyPackage(host, release);
  expect(await byGuide(host, heading, /^sudo dpkg/)).toMatchObject({ exitCode: 0 });
  await expect.poll(() => get(host, '/v1/agent/info')).toMatchObject({ Version: release.version });
}

/** Installs a release on a server, and checks the list as the guide says. */
async function installOnServer(server: Host, release: Release, heading: string): Promise<void> {
  await installByGuide(server, release, heading);
  const states = async () => {
    const { output } = await byGuide(server, 'Upgrade the servers', /^sudo rollcall operator raft/);
    return output.match(/leader|follower|Warning/g)?.sort();
  };
  await expect.poll(states).toEqual(['follower', 'follower', 'leader']);
}

function finalize(): Promise<Outcome> {
  return byGuide(server2, 'Finalize', /^sudo rollcall operator/);
}

async function lead(server: Host): Promise<void> {
  await expect
    .poll(async () => {
      await server.attempt(`rollcall operator raft transfer-leader ${server.name}`);
      return leaderName(server);
    })
    .toBe(server.name);
}
