/**
 * The playbook of examples/ansible sets up three servers and a client agent with the previous release, over
 * SSH. It then upgrades all hosts to this version under load, and the upgrade is finalized.
 */
import { mkdtempSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { afterAll, expect } from 'vitest';
import { blocksOf, read, root } from '../../docs/documents.ts';
import { agentPid, eventLog, failuresIn, get, waitUntilHealthy } from '../cluster.ts';
import { attempt, type Outcome, run, stdoutOf } from '../commands.ts';
import { documentedCommand, follow } from '../documents.ts';
import { Load } from '../load.ts';
import {
  copyPackage,
  currentRelease as current,
  packageVersion,
  previousRelease,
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
/** The number of events before the upgrade. */
let eventsBefore = 0;
let heardBefore: string[] = [];

/** The operator's copy of examples/ansible. */
const folder = mkdtempSync(`${tmpdir()}/ansible-`);
const previous = previousRelease();

step('with --check on new hosts, it reports changes and makes none', async () => {
  await prepareInventory();
  const output = stdoutOf(await playbook(previous, '--check'), 'the playbook');
  expect(changedHosts(output)).toEqual(['rpm-1', 'server-1', 'server-2', 'server-3']);
  for (const host of hosts) expect((await host.attempt('command -v rollcall')).exitCode).toBe(1);
});

step(
  'it sets up a cluster, and no token appears in its output, a journal or a list of processes',
  async () => {
    await webhook.start(router, servers);
    const running = playbook(previous, '-vvv');
    const commandLines = await commandLinesUntil(running);
    const output = stdoutOf(await running, 'the playbook');
    await waitUntilHealthy(servers, [rpmHost]);
    expect(await rpmHost.run('rpm --query --queryformat %{VERSION} rollcall')).toBe(
      packageVersion(previous.version),
    );

    // These lines show that the sampling works.
    expect(commandLines).toContain('ansible-playbook');
    expect(commandLines).toMatch(/main\.c?js enroll/);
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
  expect(changedHosts(stdoutOf(await playbook(previous), 'the playbook'))).toEqual([]);
  expect(await Promise.all(hosts.map(agentPid))).toEqual(pids);
});

step('it changes the metadata of enrolled hosts', async () => {
  const options = `--limit server-3,rpm-1 --extra-vars '{"rollcall_meta": {"rack": 4}}'`;
  expect(changedHosts(stdoutOf(await playbook(previous, options), 'the playbook'))).toEqual([
    'rpm-1',
    'server-3',
  ]);
  await expect
    .poll(() => get(server1, '/v1/catalog/nodes?node-meta=zone:a&node-meta=rack:4'))
    .toMatchObject([{ Node: 'rpm-1' }, { Node: 'server-3' }]);
});

step('with --check and a higher version, it reports the upgrade', async () => {
  const output = stdoutOf(await playbook(current, '--check --limit server-2,rpm-1'), 'the playbook');
  expect(changedHosts(output)).toEqual(['rpm-1', 'server-2']);
  for (const host of hosts) expect(await host.run('rollcall --version')).toContain(previous.version);
});

step('it upgrades no server while another one is down', async () => {
  await server3.run('systemctl stop rollcall');
  await expect.poll(() => get(server1, '/v1/operator/autopilot/state')).toMatchObject({ Healthy: false });
  const { exitCode, output } = await playbook(current, '--extra-vars rollcall_health_attempts=1');
  expect(output).toContain('Unhealthy servers: server-3.');
  expect(exitCode).toBe(2);
  expect(changedHosts(output)).toEqual([]);
});

step('without a new version, it starts the stopped server', async () => {
  expect(
    changedHosts(stdoutOf(await playbook(previous, '--limit rollcall_servers'), 'the playbook')),
  ).toEqual(['server-3']);
});

step('the playbook upgrades one host after the other, the servers first', async () => {
  await waitUntilHealthy(servers, [rpmHost]);
  // On a busy machine, the two steps before take so long that the stopped server is rightly reported.
  await expect
    .poll(() => webhook.heard)
    .toBeOneOf([[], ['firing server-3 _server_voter', 'resolved server-3 _server_voter']]);
  heardBefore = [...webhook.heard];
  eventsBefore = (await eventLog(server1)).length;
  await subscriber.start(server1);
  load = new Load(servers);
  stdoutOf(await playbook(current), 'the playbook');
  await waitUntilHealthy(servers, [rpmHost]);
  for (const host of hosts)
    expect(await get(host, '/v1/agent/info')).toMatchObject({ Version: current.version });

  const times = [];
  for (const host of hosts) {
    for (const property of ['ActiveExitTimestampMonotonic', 'ActiveEnterTimestampMonotonic'])
      times.push(Number(await host.run(`systemctl show --value --property=${property} rollcall`)));
  }
  // The hosts share the clock of this machine. Each agent stopped only after the previous one was ready
  // again.
  expect(times).toEqual(times.toSorted((a, b) => a - b));
});

step('after the finalization, no event is lost or doubled, and nobody was paged', async () => {
  await follow(server2, guide, 'Finalize');
  // A client agent can still go back.
  await copyPackage(rpmHost, previous, 'rpm');
  await rpmHost.run('rpm --upgrade --oldpackage --nodeps /home/admin/rollcall-*.rpm');
  await waitUntilHealthy(servers, [rpmHost]);
  const events = await load!.stopAndVerify(servers, subscriber);
  expect(failuresIn(events.slice(eventsBefore))).toEqual([]);
  expect(webhook.heard).toEqual(heardBefore);
});

step('a server that goes back too late stops once, and changes no data', async () => {
  const checksums = () => server3.run('find /var/lib/rollcall -type f | sort | xargs sha256sum');
  await server3.run('systemctl stop rollcall');
  const before = await checksums();
  await copyPackage(server3, previous);
  await follow(server3, guide, 'Go back');
  expect((await server3.attempt('systemctl start rollcall')).exitCode).toBe(1);
  // A unit that waits for its restart has the state `activating`.
  expect(await server3.run('systemctl show --value --property=ActiveState rollcall')).toBe('failed');
  expect(await server3.journal('--unit=rollcall')).toContain(`to rollcall ${current.version} is finalized`);
  expect(await checksums()).toBe(before);

  await copyPackage(server3, current);
  await server3.run(documentedCommand(guide, 'Upgrade the servers', /^sudo dpkg/), { user: 'admin' });
  await follow(server3, 'docs/reference/stability.md', 'Going back');
  await waitUntilHealthy(servers, [rpmHost]);
});

step('a first server that was reinstalled joins the cluster, and creates no second one', async () => {
  await server1.run('dpkg --purge rollcall; rm -rf /etc/rollcall.d');
  // The command fails until the other servers have a leader, and know that this one has stopped.
  await expect.poll(() => server2.attempt('rollcall force-leave server-1')).toMatchObject({ exitCode: 0 });
  await waitUntilHealthy([server2, server3], [rpmHost]);
  stdoutOf(await playbook(current, '--limit server-1'), 'the playbook');
  await waitUntilHealthy(servers, [rpmHost]);
});

step(
  'it refuses a host that belongs to a cluster without being enrolled, and leaves its agent running',
  async () => {
    const pid = await agentPid(rpmHost);
    await rpmHost.run('rm /etc/rollcall.d/enrollment.yaml');
    expect((await playbook(current, '--limit rpm-1')).output).toContain('was set up by hand');
    expect(await agentPid(rpmHost)).toBe(pid);
  },
);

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

/**
 * Samples the arguments of all processes, of Ansible and of the hosts, until `end` resolves. Resolves with
 * one line for each.
 */
async function commandLinesUntil(end: Promise<unknown>): Promise<string> {
  // Other scenarios run at the same time, and do have tokens in their arguments. Their network namespaces
  // tell them apart.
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
