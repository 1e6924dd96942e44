/** The playbook of examples/ansible sets up three servers and a client agent over SSH, and upgrades them to a higher version. */
import { mkdtempSync, readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { expect } from 'vitest';
import { programVersion } from '../../../proto/version.ts';
import { blocksOf, read, root } from '../../docs/documents.ts';
import { agentPid, eventLog, failuresIn, get, waitUntilHealthy } from '../cluster.ts';
import { attempt, type Outcome, run, stdoutOf } from '../commands.ts';
import { packageFolder } from '../packages.ts';
import { Webhook } from '../receivers.ts';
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

/** The operator's copy of examples/ansible. */
const folder = mkdtempSync(`${tmpdir()}/ansible-`);
const current = { version: programVersion, packages: packageFolder };
const nextPackages = `${root}.rollcall/next-version`;
const next = { version: readFileSync(`${nextPackages}/VERSION`, 'utf8').trim(), packages: nextPackages };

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
    expect(await rpmHost.run('rpm --query --queryformat %{VERSION} rollcall')).toBe(current.version);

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

step('it upgrades one host after the other, the servers first, and nobody is paged', async () => {
  await waitUntilHealthy(servers, [rpmHost]);
  const offset = (await eventLog(server1)).length;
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
  expect(failuresIn((await eventLog(server1)).slice(offset))).toEqual([]);
  expect(webhook.heard).toEqual([]);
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
    'ansible_user=admin',
    'ansible_python_interpreter=/usr/bin/python3',
    `ansible_ssh_private_key_file=${folder}/key`,
    'ansible_ssh_common_args="-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"',
  ];
  await writeFile(`${folder}/inventory.ini`, `${inventory.join('\n')}\n`);
}

/** Runs the command of the example's README, with this version and folder in place of its placeholders. */
function playbook({ version, packages }: typeof current, options = ''): Promise<Outcome> {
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
    run(router.inside(['sh', '-c', 'ps -o netns= $$'])),
    ...hosts.map((host) => host.run('ps -o netns= $$')),
  ]);
  const lines = new Set<string>();
  do {
    for (const line of (await run(['ps', '-e', '-ww', '-o', 'netns=,args='])).split('\n'))
      if (namespaces.some((namespace) => line.startsWith(namespace))) lines.add(line);
  } while (await Promise.race([end.then(() => false), setTimeout(100, true)]));
  return [...lines].join('\n');
}
