/**
 * Measures an idle client agent and an idle remote agent: private memory (RssAnon), CPU time, disk writes,
 * syncs and traffic. Both are enrolled, run the checks of the packages (agent/package/etc/checks.yaml), and
 * have the flags and variables of the service. This needs Linux, root, iproute2 and strace.
 *
 *     npm run build && unshare --net node dist/test/bench/idle-client.js [options] [CHECKOUT]
 *
 *     CHECKOUT      another built checkout to compare with. It runs at the same time, with its own server.
 *     --minutes 65  duration
 *     --every 5     minutes between two reports. The rates leave out the time before the first report.
 *
 * The CPU time includes the programs that the checks run. The writes are `write_bytes` of /proc/PID/io, which
 * leaves out the journal of the file system. The traffic has both directions, with Ethernet headers. The
 * syncs are those of a second agent, because strace costs CPU time.
 *
 * Use the Node.js of the packages (agent/package/node.json). On a host without systemd, a script stands in
 * for `systemctl`. It lists 300 units, and the list changes in about one run of five.
 */
import { execFile, execSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { mallocEnvOfService, nodeFlagsOf, ownCheckout } from './service-flags.ts';
import { childrenCpuMs, cpuMs, machineLine, privateMiB } from './support/figures.ts';
import { Program, temporaryFolder, until } from './support/program.ts';

const { values, positionals } = parseArgs({
  options: { minutes: { type: 'string', default: '65' }, every: { type: 'string', default: '5' } },
  allowPositionals: true,
});
const dayMs = 86_400_000;

/**
 * Writes a script into `folder` that prints what `systemctl` prints on a server with 300 units, 30 of them
 * running services.
 */
function installSystemctl(folder: string): void {
  const kinds = [
    ['service', 'active', 'running'],
    ['service', 'active', 'exited'],
    ['service', 'inactive', 'dead'],
    ['service', 'inactive', 'dead'],
    ['device', 'active', 'plugged'],
    ['device', 'active', 'plugged'],
    ['mount', 'active', 'mounted'],
    ['socket', 'active', 'listening'],
    ['target', 'active', 'active'],
    ['timer', 'active', 'waiting'],
  ] as const;
  let list = '';
  for (let number = 0; number < 300; number++) {
    const [type, active, sub] = kinds[number % kinds.length]!;
    const id = `example-unit-number-${number}.${type}`;
    // systemctl pads all names to the longest, which is usually that of a device.
    list += `${id.padEnd(90)} loaded    ${active.padEnd(8)} ${sub.padEnd(9)} Description of the example unit ${number}\n`;
    const properties = `Id=${id} Type=simple LoadState=loaded ActiveState=${active} SubState=${sub} Result=success NRestarts=0
      Restart=on-failure RestartUSec=100ms ConditionResult=yes ConsistsOf= Wants=network-online.target NotifyAccess=none
      RuntimeMaxUSec=infinity ExecMainStatus=0 ExecMainStartTimestampMonotonic=5123456 ExecMainExitTimestampMonotonic=0
      ActiveExitTimestampMonotonic=0`;
    writeFileSync(join(folder, id), `${properties.replaceAll(/\s+/g, '\n')}\n\n`);
  }
  writeFileSync(join(folder, 'list-units'), list);
  writeFileSync(join(folder, 'sysinit.target'), 'Id=sysinit.target\nActiveState=active\n\n');
  const script = `#!/bin/sh
    case "$1 $$" in list-units*0) echo "run-$$.scope loaded active running A job";; esac
    cd "${folder}"
    [ "$1" = show ] || exec cat list-units
    shift 3
    exec cat "$@"\n`;
  writeFileSync(join(folder, 'systemctl'), script, { mode: 0o755 });
}

const hasSystemd = existsSync('/run/systemd/system');
const programs = temporaryFolder();
if (!hasSystemd) installSystemctl(programs);
writeFileSync(join(programs, 'systemd-notify'), '#!/bin/sh\n', { mode: 0o755 });
if (execSync('ip -o link').toString().trim().includes('\n')) throw new Error('run this with `unshare --net`');
execSync('ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward');
let hostCount = 0;

/** Makes a host with its own folders and address. An agent gets a network interface that counts its traffic. */
async function addHost(checkout: string, isServer: boolean) {
  const number = ++hostCount;
  const [home, address] = [temporaryFolder(), `10.53.${number}.2`];
  const node = [
    process.execPath,
    ...nodeFlagsOf(isServer, checkout),
    join(checkout, 'dist/agent/cli/main.js'),
  ];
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
  const env = { PATH: `${programs}:${process.env.PATH}`, HOME: home, ROLLCALL_HTTP_ADDR: client };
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
        ...mallocEnvOfService(checkout),
        UV_THREADPOOL_SIZE: '5',
        RUNTIME_DIRECTORY: runtime,
        NOTIFY_SOCKET: join(programs, 'unused'),
        WATCHDOG_USEC: '120000000',
      }).pid,
  };
}

/** Counts the syncs in the output of strace, including the writes to files that were opened with O_DSYNC. */
function syncsIn(trace: string): number {
  const isDurable = new Map<string, boolean>();
  let count = 0;
  for (const line of readFileSync(trace, 'utf8').split('\n')) {
    const opened = /openat\(.*?"(.*?)"/.exec(line)?.[1];
    if (opened !== undefined) isDurable.set(opened, line.includes('O_DSYNC'));
    if (/ f(data)?sync\(/.test(line) || isDurable.get(/pwrite64\(\d+<(.*?)>/.exec(line)?.[1] ?? '')) count++;
  }
  return count;
}

async function startCluster(checkout: string) {
  const server = await addHost(checkout, true);
  const { address, home } = server;
  await server.setUp('init', '--bind', address);
  const remote = `remote: { advertise_url: "https://${address}:8443" }`;
  writeFileSync(
    `${home}/etc/remote.yaml`,
    `ports: { remote: 8443 }\naddresses: { remote: ${address} }\n${remote}\n`,
  );
  server.start();
  const startAgent = async (role: string) => {
    const host = await addHost(checkout, false);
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
    copyFileSync(join(checkout, 'agent/package/etc/checks.yaml'), `${host.home}/etc/checks.yaml`);
    return { ...host, pid: host.start() };
  };
  const agents = [];
  for (const role of ['client', 'remote']) {
    const [{ pid, name }, traced] = [await startAgent(role), await startAgent(role)];
    const trace = `${traced.home}/trace`;
    const calls = 'trace=openat,pwrite64,fsync,fdatasync';
    new Program('strace', ['-fqy', '-b', 'execve', '-e', calls, '-o', trace, '-p', `${traced.pid}`]);
    agents.push({ title: `${role} agent of ${checkout}`, name, pid, trace });
  }
  const headers = { 'X-Consul-Token': readFileSync(`${home}/etc/operator.token`, 'utf8').trim() };
  const checksOf = async (name: string) =>
    (await (await fetch(`http://${address}:8500/v1/health/node/${name}`, { headers })).json()) as Record<
      string,
      string
    >[];
  return agents.map((agent) => ({ ...agent, checks: () => checksOf(agent.name) }));
}

/** Returns the counters of an agent, each scaled so that its growth in a day has the unit in `units`. */
function countersOf({ pid, trace }: { pid: number; trace: string }): number[] {
  const written = Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);
  const traffic = /eth0:\s*(.*)/.exec(readFileSync(`/proc/${pid}/net/dev`, 'utf8'))![1]!.split(/\s+/);
  const bytes = Number(traffic[0]) + Number(traffic[8]);
  return [(cpuMs(pid) + childrenCpuMs(pid)) / 1_000, written / 1e6, syncsIn(trace), (30 * bytes) / 1e6];
}
const units = ['MiB', 's of CPU time a day', 'MB written a day', 'syncs a day', 'MB of traffic a month'];

const checkouts = [ownCheckout, ...positionals.slice(0, 1)].map((path) => resolve(path));
const [own = [], other = []] = await Promise.all(checkouts.map(startCluster));
const agents = [...own, ...other];
console.log(`${hasSystemd ? 'real systemd' : 'stand-in for systemctl'}; ${machineLine()}`);
const every = Number(values.every);
let first: { atMs: number; counters: number[][] } | undefined;
for (let minutes = every; minutes <= Number(values.minutes); minutes += every) {
  await pause(every * 60_000);
  const now = { atMs: performance.now(), counters: agents.map(countersOf) };
  first ??= now;
  const { atMs, counters } = first;
  const figures = agents.map(({ pid }, at) => {
    const rates = now.counters[at]!.map(
      (count, n) => ((count - counters[at]![n]!) * dayMs) / (now.atMs - atMs),
    );
    return [privateMiB(pid), ...(now === first ? [] : rates)];
  });
  console.log(`after ${minutes} minutes:`);
  for (const [at, { title }] of agents.entries()) {
    const base = figures[at + own.length];
    const ratio = (figure: number, n: number) => (base ? ` (${(figure / base[n]!).toFixed(3)}×)` : '');
    const texts = figures[at]!.map((figure, n) => `${figure.toFixed(1)} ${units[n]}${ratio(figure, n)}`);
    console.log(`  ${title}: ${texts.join(', ')}`);
  }
}
// An agent that is not connected, or whose checks cannot run, would be cheaper.
for (const { title, checks } of agents)
  for (const { CheckID, Status, Output } of await checks())
    console.log(`${title}: ${CheckID} is ${Status}: ${Output}`);
process.exit(0);
