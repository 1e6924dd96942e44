/**
 * The playbook of examples/ansible sets up three servers and a client agent over SSH. Under load, the servers are then upgraded
 * by hand to a version with a new Raft command, and go back. The playbook upgrades all hosts again, and the upgrade is finalized.
 */
import { mkdtempSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { afterAll, expect } from 'vitest';
import type { Diagnosis } from '../../../agent/doctor/finding.ts';
import { blocksOf, read, root } from '../../docs/documents.ts';
import { agentPid, eventLog, failuresIn, get, leaderName, put, waitUntilHealthy } from '../cluster.ts';
import { attempt, type Outcome, run, stdoutOf } from '../commands.ts';
import { documentedCommand, follow } from '../documents.ts';
import type { Host } from '../host.ts';
import { Load } from '../load.ts';
import {
  copyPackage,
  currentRelease as current,
  nextRelease,
  packageVersion,
  type Release,
} from '../packages.ts';
import { Subscriber, Webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('ansible');
const { step, router } = scenario;
const server1 = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const server2 = scenario.host('server-2', { interfaces: { eth0: '10.20.0.12' } });
const server3 = scenario.host('server-3', { interfaces: { eth0: '10.20.0.13' } });
const rpmHost = scenario.host('rpm-1', { interfaces: { eth0: '10.20.0.21' } });
const servers = [server1, server2, server3];
const hosts = [...servers, rpmHost];
const webhook = new Webhook();
const subscriber = new Subscriber(rpmHost);
const guide = 'docs/how-to/upgrade.md';
let load: Load | undefined;
afterAll(() => load?.stop());
/** The number of events before the first upgrade. */
let eventsBefore = 0;

/** The operator's copy of examples/ansible. */
const folder = mkdtempSync(`${tmpdir()}/ansible-`);
const next = nextRelease();

step('with --check on new hosts, it reports changes and makes none', async () => {
  await prepareInventory();
  const output = stdoutOf(await playbook(current, '--check'), 'the playbook');
  expect(changedHosts(output)).toEqual(['rpm-1', 'server-1', 'server-2', 'server-3']);
  for (const host of hosts) expect((await host.attempt('command -v rollcall')).exitCode).toBe(1);
});

step(
  'it sets up a cluster, and no token appears in its output, a journal or a list of processes',
  async () => {
    await webhook.start(router, servers);
    const running = playbook(current, '-vvv');
    const commandLines = await commandLinesUntil(running);
    const output = stdoutOf(await running, 'the playbook');
    await waitUntilHealthy(servers, [rpmHost]);
    expect(await rpmHost.run('rpm --query --queryformat %{VERSION} rollcall')).toBe(
      packageVersion(current.version),
    );

    // These lines show that the sampling works.
    expect(commandLines).toContain('ansible-playbook');
    expect(commandLines).toContain('main.js enroll');
    const operatorTokens = await Promise.all(
      servers.map((host) => host.run('cat /etc/rollcall.d/operator.token')),
    );
    // Ansible reads files as base64.
    const secrets = [
      'rollcall1-',
      ...operatorTokens,
      ...operatorTokens.map((token) => btoa(token.slice(0, 30))),
    ];
    const journals = await Promise.all(hosts.map((host) => host.journal('--output=verbose')));
    const lines = [output, commandLines, ...journals].join('\n').split('\n');
    expect(lines.filter((line) => secrets.some((secret) => line.includes(secret)))).toEqual([]);
  },
);

step('a second run changes nothing', async () => {
  const pids = await Promise.all(hosts.map(agentPid));
  expect(changedHosts(stdoutOf(await playbook(current), 'the playbook'))).toEqual([]);
  expect(await Promise.all(hosts.map(agentPid))).toEqual(pids);
});

step('it changes the metadata of enrolled hosts', async () => {
  const options = `--limit server-3,rpm-1 --extra-vars '{"rollcall_meta": {"rack": 4}}'`;
  expect(changedHosts(stdoutOf(await playbook(current, options), 'the playbook'))).toEqual([
    'rpm-1',
    'server-3',
  ]);
  await expect
    .poll(() => get(server1, '/v1/catalog/nodes?node-meta=zone:a&node-meta=rack:4'))
    .toMatchObject([{ Node: 'rpm-1' }, { Node: 'server-3' }]);
});

step('with --check and a higher version, it reports the upgrade', async () => {
  const output = stdoutOf(await playbook(next, '--check --limit server-2,rpm-1'), 'the playbook');
  expect(changedHosts(output)).toEqual(['rpm-1', 'server-2']);
  for (const host of hosts) expect(await host.run('rollcall --version')).toContain(current.version);
});

step('it upgrades no server while another one is down', async () => {
  await server3.run('systemctl stop rollcall');
  await expect.poll(() => get(server1, '/v1/operator/autopilot/state')).toMatchObject({ Healthy: false });
  const { exitCode, output } = await playbook(next, '--extra-vars rollcall_health_attempts=1');
  expect(output).toContain('Unhealthy servers: server-3.');
  expect(exitCode).toBe(2);
  expect(changedHosts(output)).toEqual([]);
});

step('without a new version, it starts the stopped server', async () => {
  expect(changedHosts(stdoutOf(await playbook(current, '--limit rollcall_servers'), 'the playbook'))).toEqual(
    ['server-3'],
  );
});

step('while a new server leads old ones, its new command is refused', async () => {
  await waitUntilHealthy(servers, [rpmHost]);
  eventsBefore = (await eventLog(server1)).length;
  await subscriber.start(server1);
  load = new Load(servers);
  await follow(server1, guide, 'Prepare');
  await installByGuide(server1, next, 'Upgrade the servers');
  await lead(server2);
  expect((await putNote()).output).toContain('RPC method note.put is not supported');
  await lead(server1);
  expect((await putNote()).output).toContain('the upgrade is not finalized');

  const versions = `${current.version} on rpm-1, server-2, server-3; ${next.version} on server-1`;
  const members = await byGuide(server2, 'Upgrade the client agents', /^sudo rollcall members/);
  expect(members.output).toContain(versions);
  expect(members.output).toContain('The upgrade is not finalized');
  const { Findings }: Diagnosis = JSON.parse((await put(server3, '/v1/agent/doctor')).output);
  expect(Findings.filter(({ Subject }) => Subject === 'versions')).toMatchObject([
    { Status: 'warning', Message: expect.stringContaining(versions) },
    { Status: 'warning', Message: expect.stringContaining('not finalized') },
  ]);
  expect(await finalize()).toMatchObject({
    exitCode: 1,
    output: expect.stringContaining(`server-2 runs rollcall ${current.version}, server-3 runs`),
  });
});

step('all servers are upgraded, and go back before the finalization', async () => {
  for (const server of [server2, server3]) await installByGuide(server, next, 'Upgrade the servers');
  await expect.poll(() => get(server1, '/v1/status/upgrade')).toHaveProperty('FinalizesInMs');
  expect((await putNote()).output).toContain('the upgrade is not finalized');
  for (const server of servers) await installByGuide(server, current, 'Go back');
  await expect.poll(() => get(server1, '/v1/status/upgrade')).toEqual({ Finalized: true });
});

step('the playbook upgrades one host after the other, the servers first', async () => {
  stdoutOf(await playbook(next), 'the playbook');
  await waitUntilHealthy(servers, [rpmHost]);
  for (const host of hosts)
    expect(await get(host, '/v1/agent/info')).toMatchObject({ Version: next.version });

  const times = [];
  for (const host of hosts) {
    for (const property of ['ActiveExitTimestampMonotonic', 'ActiveEnterTimestampMonotonic'])
      times.push(Number(await host.run(`systemctl show --value --property=${property} rollcall`)));
  }
  // The hosts share the clock of this machine. Each agent stopped only after the previous one was ready again.
  expect(times).toEqual(times.toSorted((a, b) => a - b));
});

step('after the finalization the new command works, no event was lost, and nobody was paged', async () => {
  expect(await finalize()).toMatchObject({ exitCode: 0, output: expect.stringContaining('is finalized') });
  // A client agent can still go back, and then passes the new kind of event on to its subscriber.
  await copyPackage(rpmHost, current, 'rpm');
  await rpmHost.run('rpm --upgrade --oldpackage --nodeps /home/admin/rollcall-*.rpm');
  await waitUntilHealthy(servers, [rpmHost]);
  await load!.stop();
  expect(await putNote()).toMatchObject({ exitCode: 0 });
  await expect.poll(async () => (await subscriber.events()).map(({ Kind }) => Kind)).toContain('note.added');

  const events = await eventLog(server1);
  const withEvent = new Set(events.map(({ Service }) => Service));
  expect(load!.confirmed.length).toBeGreaterThan(30);
  expect(load!.confirmed.filter((id) => !withEvent.has(id))).toEqual([]);
  // A subscriber gets an event again if its agent stops before the cursor is stored.
  const received = async () => [...new Set((await subscriber.events()).map(({ Offset }) => Offset))];
  await expect
    .poll(async () => (await received()).slice(0, events.length))
    .toEqual(events.map((_, at) => at + 1));
  expect(failuresIn(events.slice(eventsBefore))).toEqual([]);
  expect(webhook.heard).toEqual([]);
});

step('apply names the client agent that is too old for a fleet check', async () => {
  await server1.write('/root/fleet.yaml', 'fleet_checks: [{id: new, udp: "localhost:514", interval: 1m}]\n');
  const { output } = await server1.attempt('rollcall apply --dry-run /root/fleet.yaml');
  expect(output).toContain('will not run on rpm-1, because the version of rollcall on the host is too old');
});

step('a server that goes back too late stops once, and changes no data', async () => {
  const checksums = () => server3.run('find /var/lib/rollcall -type f | sort | xargs sha256sum');
  await server3.run('systemctl stop rollcall');
  const before = await checksums();
  await copyPackage(server3, current);
  await follow(server3, guide, 'Go back');
  expect((await server3.attempt('systemctl start rollcall')).exitCode).toBe(1);
  // A unit that waits for its restart has the state `activating`.
  expect(await server3.run('systemctl show --value --property=ActiveState rollcall')).toBe('failed');
  expect(await server3.journal('--unit=rollcall')).toContain(`to rollcall ${next.version} is finalized`);
  expect(await checksums()).toBe(before);

  await copyPackage(server3, next);
  await byGuide(server3, 'Upgrade the servers', /^sudo dpkg/);
  await follow(server3, 'docs/reference/upgrades.md', 'Going back');
  await waitUntilHealthy(servers, [rpmHost]);
});

step('a first server that was reinstalled joins the cluster, and creates no second one', async () => {
  await server1.run('dpkg --purge rollcall; rm -rf /etc/rollcall.d');
  // The command fails until the other servers have a leader, and know that this one has stopped.
  await expect.poll(() => server2.attempt('rollcall force-leave server-1')).toMatchObject({ exitCode: 0 });
  await waitUntilHealthy([server2, server3], [rpmHost]);
  stdoutOf(await playbook(next, '--limit server-1'), 'the playbook');
  await waitUntilHealthy(servers, [rpmHost]);
});

step(
  'it refuses a host that belongs to a cluster without being enrolled, and leaves its agent running',
  async () => {
    const pid = await agentPid(rpmHost);
    await rpmHost.run('rm /etc/rollcall.d/enrollment.yaml');
    expect((await playbook(next, '--limit rpm-1')).output).toContain('was set up by hand');
    expect(await agentPid(rpmHost)).toBe(pid);
  },
);

/** Runs the command under a heading of the upgrade guide that matches the pattern. */
function byGuide(host: Host, heading: string, pattern: RegExp): Promise<Outcome> {
  return host.attempt(documentedCommand(guide, heading, pattern), { user: 'admin' });
}

/** Installs a release on a server with the command under this heading, and then waits exactly as the guide says. */
async function installByGuide(server: Host, release: Release, heading: string): Promise<void> {
  await copyPackage(server, release);
  expect(await byGuide(server, heading, /^sudo dpkg/)).toMatchObject({ exitCode: 0 });
  const states = async () => {
    const { output } = await byGuide(server, 'Upgrade the servers', /^sudo rollcall operator raft/);
    return output.match(/leader|follower|Warning/g)?.sort();
  };
  await expect.poll(states).toEqual(['follower', 'follower', 'leader']);
  expect(await get(server, '/v1/agent/info')).toMatchObject({ Version: release.version });
}

function finalize(): Promise<Outcome> {
  return byGuide(server2, 'Finalize', /^sudo rollcall operator/);
}

/** Asks for the Raft command that only the next release has. */
function putNote(): Promise<Outcome> {
  return put(server1, '/v1/operator/note?text=hello');
}

async function lead(server: Host): Promise<void> {
  await expect
    .poll(async () => {
      await server.attempt(`rollcall operator raft transfer-leader ${server.name}`);
      return leaderName(server);
    })
    .toBe(server.name);
}

async function prepareInventory(): Promise<void> {
  await run(['cp', '--recursive', `${root}examples/ansible/.`, folder]);
  await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', `${folder}/key`]);
  const publicKey = await readFile(`${folder}/key.pub`, 'utf8');
  for (const host of hosts)
    await host.run('mkdir .ssh; cat >.ssh/authorized_keys', { user: 'admin', input: publicKey });
  const entryOf = ({ name, interfaces }: typeof server1) => `${name} ansible_host=${interfaces.eth0}`;
  const inventory = [
    '[rollcall_servers]',
    ...servers.map(entryOf),
    '[rollcall_clients]',
    // The RPM database of a Debian system is empty, so rpm does not know that the libraries are installed.
    `${entryOf(rpmHost)} rollcall_package_format=rpm rollcall_rpm_options="['--nodeps']"`,
    '[all:vars]',
    'rollcall_meta={"zone": "a"}',
    'rollcall_allow=["programs"]',
    'ansible_user=admin',
    'ansible_python_interpreter=/usr/bin/python3',
    `ansible_ssh_private_key_file=${folder}/key`,
    'ansible_ssh_common_args="-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"',
  ];
  await writeFile(`${folder}/inventory.ini`, `${inventory.join('\n')}\n`);
}

/** Runs the command of the example's README, with this version and folder in place of its placeholders. */
function playbook({ version, packages }: Release, options = ''): Promise<Outcome> {
  const command = blocksOf(read('examples/ansible/README.md'))[0]!
    .text.trim()
    .replace(/(?<=rollcall_version=)\S+/, version)
    .replace(/(?<=rollcall_package_folder=)\S+/, packages);
  const env = {
    HOME: folder,
    ANSIBLE_HOME: folder,
    ANSIBLE_PIPELINING: 'true',
    ANSIBLE_NOCOLOR: 'true',
    LC_ALL: 'C.UTF-8',
  };
  return attempt(router.inside(['sh', '-c', `cd ${folder} && ${command} ${options}`]), { env });
}

/** Returns the hosts for which the summary of Ansible counts a change. */
function changedHosts(output: string): string[] {
  const counts = [...output.matchAll(/^(\S+) +: ok=\d+ +changed=(\d+)/gm)];
  expect(counts, output).not.toEqual([]);
  return counts.filter(([, , changed]) => changed !== '0').map(([, name]) => name!);
}

/** Samples the arguments of all processes, of Ansible and of the hosts, until `end` resolves. Resolves with one line for each. */
async function commandLinesUntil(end: Promise<unknown>): Promise<string> {
  // Other scenarios run at the same time, and do have tokens in their arguments. Their network namespaces tell them apart.
  const namespaces = await Promise.all([
    run(router.inside(['readlink', '/proc/self/ns/net'])),
    ...hosts.map((host) => host.run('readlink /proc/self/ns/net')),
  ]);
  const lines = new Set<string>();
  do {
    // Starting `ps` ten times a second would take a large part of a core.
    for (const pid of readdirSync('/proc').filter(Number)) {
      try {
        if (namespaces.includes(readlinkSync(`/proc/${pid}/ns/net`)))
          lines.add(readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' '));
      } catch {
        // The process has ended.
      }
    }
  } while (await Promise.race([end.then(() => false), setTimeout(100, true)]));
  return [...lines].join('\n');
}
