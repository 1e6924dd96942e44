/** One server and its agents, each with its own folders and address, set up with `init` and `enroll`. */
import { execFile, execSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Installed } from '../support/packages.ts';
import { Program, temporaryFolder, until } from '../support/program.ts';
import { provideSystemctl } from '../support/systemctl.ts';

let hostCount = 0;

/** Makes a host with its own folders and address. An agent gets a network interface that counts its traffic. */
async function addHost(launcher: string, isServer: boolean) {
  const number = ++hostCount;
  const [home, address] = [temporaryFolder(), `10.53.${number}.2`];
  const node = [launcher];
  if (isServer) execSync(`ip address add ${address} dev lo`);
  else {
    const { pid } = new Program('unshare', ['--net', 'sleep', 'infinity']);
    const isApart = () => readlinkSync(`/proc/${pid}/ns/net`) !== readlinkSync('/proc/self/ns/net');
    await until('the network namespace exists', async () => isApart() || undefined);
    execSync(`ip link add v${number} up type veth peer eth0 netns ${pid}
      ip address add 10.53.${number}.1/24 dev v${number}
      nsenter -t ${pid} -n sh -ec 'ip link set lo up; ip link set eth0 up; ip address add ${address}/24 dev eth0
        ip route add default via 10.53.${number}.1'`);
    node.unshift('nsenter', '-t', `${pid}`, '-n');
  }
  const runtime = join(temporaryFolder('/dev/shm'), 'rollcall');
  for (const folder of [runtime, `${home}/etc`]) mkdirSync(folder);
  const client = isServer ? address : '127.0.0.1';
  const env = { ...process.env, HOME: home, ROLLCALL_HTTP_ADDR: client };
  const run = async (...args: string[]) =>
    (await promisify(execFile)(node[0]!, [...node.slice(1), ...args], { env })).stdout;
  const folders = ['--config', `${home}/etc`, '--data-dir', `${home}/data`];
  return {
    name: `host-${number}`,
    home,
    address,
    run,
    setUp: (...args: string[]) => run(...args, ...folders, '--node', `host-${number}`, '--client', client),
    // Because of the watchdog of the systemd unit, an agent starts `systemd-notify` every 30 s.
    start: () =>
      new Program(node[0]!, [...node.slice(1), 'agent', '--config', `${home}/etc`, '--log-level', 'error'], {
        ...env,
        UV_THREADPOOL_SIZE: '5',
        RUNTIME_DIRECTORY: runtime,
        NOTIFY_SOCKET: join(home, 'unused'),
        WATCHDOG_USEC: '120000000',
      }).pid,
  };
}

/** Starts a server with the default checks. `startAgent` enrolls a `client` or `remote` agent, and starts it. */
export async function startCluster({ launcher, defaultChecks }: Installed) {
  provideSystemctl();
  execSync('ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward');
  const server = await addHost(launcher, true);
  const { address, home } = server;
  await server.setUp('init', '--bind', address);
  const remote = `remote: { advertise_url: "https://${address}:8443" }`;
  writeFileSync(
    `${home}/etc/remote.yaml`,
    `ports: { remote: 8443 }\naddresses: { remote: ${address} }\n${remote}\n`,
  );
  copyFileSync(defaultChecks, `${home}/etc/checks.yaml`);
  const pid = server.start();
  const startAgent = async (role: string) => {
    const host = await addHost(launcher, false);
    const created = await until(
      'a join token',
      () => server.run('join-token', 'create', '--role', role),
      120_000,
    );
    await host.setUp(
      'enroll',
      /rollcall1-\S+/.exec(created)![0],
      ...(role === 'client' ? ['--bind', host.address] : []),
    );
    copyFileSync(defaultChecks, `${host.home}/etc/checks.yaml`);
    return { ...host, pid: host.start() };
  };
  const checksAt = async (path: string) => {
    const headers = { 'X-Consul-Token': readFileSync(`${home}/etc/operator.token`, 'utf8').trim() };
    const response = await fetch(`http://${address}:8500/v1/health/${path}`, { headers });
    return (await response.json()) as Array<Record<string, string>>;
  };
  return { server: { ...server, pid }, startAgent, checksAt };
}
