/** One server and its agents, each with its own folders and address, set up with `init` and `enroll`. */
import { execSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Host, joinTokenIn } from '../../launcher/host.ts';
import { Program } from '../../launcher/program.ts';
import type { Installed } from '../support/packages.ts';
import { temporaryFolder, until } from '../support/program.ts';
import { provideSystemctl } from '../support/systemctl.ts';

let hostCount = 0;

/** Makes a host with its own folders and address. An agent gets a network interface that counts its traffic. */
async function addHost(launcher: string, isServer: boolean) {
  const number = ++hostCount;
  const [home, address] = [temporaryFolder(), `10.53.${number}.2`];
  const prefix = [];
  if (isServer) execSync(`ip address add ${address} dev lo`);
  else {
    const { pid } = new Program('unshare', ['--net', 'sleep', 'infinity']);
    const isApart = () => readlinkSync(`/proc/${pid}/ns/net`) !== readlinkSync('/proc/self/ns/net');
    await until('the network namespace exists', async () => isApart() || undefined);
    execSync(`ip link add v${number} up type veth peer eth0 netns ${pid}
      ip address add 10.53.${number}.1/24 dev v${number}
      nsenter -t ${pid} -n sh -ec 'ip link set lo up; ip link set eth0 up; ip address add ${address}/24 dev eth0
        ip route add default via 10.53.${number}.1'`);
    prefix.push('nsenter', '-t', `${pid}`, '-n');
  }
  const runtime = join(temporaryFolder('/dev/shm'), 'rollcall');
  mkdirSync(runtime);
  const host = new Host(`host-${number}`, home, {
    client: isServer ? address : '127.0.0.1',
    prefix,
    command: [launcher],
    output: 'show',
    operator: 'self',
  });
  // Because of the watchdog of the systemd unit, an agent starts `systemd-notify` every 30 s.
  const env = {
    UV_THREADPOOL_SIZE: '5',
    RUNTIME_DIRECTORY: runtime,
    NOTIFY_SOCKET: join(home, 'unused'),
    WATCHDOG_USEC: '120000000',
  };
  const start = (defaultChecks: string) => {
    copyFileSync(defaultChecks, `${home}/etc/checks.yaml`);
    return Object.assign(host, {
      pid: host.start(['--config', `${home}/etc`, '--log-level', 'error'], env).pid,
    });
  };
  return { host, address, start };
}

/** Starts a server with the default checks. `startAgent` enrolls a `client` or `remote` agent, and starts it. */
export async function startCluster({ launcher, defaultChecks }: Installed) {
  provideSystemctl();
  execSync('ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward');
  const { host, address, start } = await addHost(launcher, true);
  await host.setUp('init', '--bind', address);
  host.configure({
    ports: { remote: 8443 },
    addresses: { remote: address },
    remote: { advertise_url: `https://${address}:8443` },
  });
  const server = start(defaultChecks);
  const startAgent = async (role: string) => {
    const agent = await addHost(launcher, false);
    const created = await until(
      'a join token',
      () => server.outputOf('join-token', 'create', '--role', role),
      120_000,
    );
    await agent.host.setUp(
      'enroll',
      joinTokenIn(created),
      ...(role === 'client' ? ['--bind', agent.address] : []),
    );
    return agent.start(defaultChecks);
  };
  const checksAt = (path: string) => server.api<Array<Record<string, string>>>(`/v1/health/${path}`);
  return { server, startAgent, checksAt };
}
