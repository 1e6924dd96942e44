/**
 * Measures the memory and CPU time of idle client agents that run the checks of the packages
 * (agent/package/etc/checks.yaml), with the Node.js flags of the service. The memory is VmRSS, and includes
 * child processes that stay alive. The CPU time includes the programs that the checks run, and leaves out the
 * first tenth of the duration.
 *
 *     npm run build && node dist/test/bench/idle-client.js [options] [CHECKOUT ...]
 *
 *     CHECKOUT      another built checkout to compare with. It runs at the same time, with its own server and packaged checks.
 *     --minutes 20  duration
 *     --agents 3    client agents of each checkout; their median is printed
 *     --speed 1     divides the intervals of the checks and of the watchdog. With 15, four minutes have as many runs as an hour.
 *
 * Use the Node.js of the packages (agent/package/node.json). On a host without systemd, a script stands in
 * for `systemctl`. It lists 300 units, and the list changes in about one run of five.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { childrenCpuMs, cpuMs, machineLine, median, rssMiB } from './support/figures.ts';
import { temporaryFolder } from './support/program.ts';
import { type FleetAgent, ServerFleet } from './support/server-fleet.ts';

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values, positionals } = parseArgs({
  options: { minutes: text('20'), agents: text('3'), speed: text('1') },
  allowPositionals: true,
});
const packagedChecks = 'agent/package/etc/checks.yaml';
/** This file runs from `test/bench` and, compiled, from `dist/test/bench`. */
const ownCheckout = ['../..', '../../..']
  .map((path) => fileURLToPath(new URL(path, import.meta.url)))
  .find((path) => existsSync(join(path, packagedChecks)))!;
const samples = 10;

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

async function start(checkout: string, net: number) {
  const config = join(temporaryFolder(), 'checks.yaml');
  const checks = readFileSync(join(checkout, packagedChecks), 'utf8').replaceAll(
    /interval: (\d+)([sm])\b/g,
    (_, count: string, unit: string) =>
      `interval: ${Math.round((Number(count) * (unit === 'm' ? 60_000 : 1_000)) / Number(values.speed))}ms`,
  );
  writeFileSync(config, checks);
  const fleet = await ServerFleet.start(net, 1, [], join(checkout, 'dist/agent/cli/main.js'));
  const clients: FleetAgent[] = [];
  while (clients.length < Number(values.agents))
    clients.push(await fleet.startAgent(`client-${clients.length + 1}`, ['--config', config]));
  return { checkout, fleet, clients };
}

function childrenOf(pid: number): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean).map(Number);
}

/** The memory of an agent, and of those child processes that live for more than a second. */
async function totalMiB({ pid }: FleetAgent): Promise<number> {
  const before = childrenOf(pid);
  await pause(1_000);
  const lasting = childrenOf(pid).filter((child) => before.includes(child));
  return lasting.reduce((sum, child) => sum + rssMiB(child), rssMiB(pid));
}

const hasSystemd = existsSync('/run/systemd/system');
const programs = temporaryFolder();
if (!hasSystemd) installSystemctl(programs);
// The environment of the systemd unit. Because of its watchdog, an agent starts `systemd-notify` every 30 s.
writeFileSync(join(programs, 'systemd-notify'), '#!/bin/sh\n', { mode: 0o755 });
Object.assign(process.env, {
  PATH: `${programs}:${process.env.PATH}`,
  UV_THREADPOOL_SIZE: '5',
  NOTIFY_SOCKET: join(programs, 'unused'),
  WATCHDOG_USEC: `${120e6 / Number(values.speed)}`,
});
const checkouts = [ownCheckout, ...positionals].map((path) => resolve(path));
const groups = await Promise.all(checkouts.map((checkout, at) => start(checkout, 60 + at)));
console.log(`${hasSystemd ? 'real systemd' : 'stand-in for systemctl'}; ${machineLine()}`);
const cpuMsOfGroups = () =>
  groups.map(
    ({ clients }) =>
      clients.reduce((sum, { pid }) => sum + cpuMs(pid) + childrenCpuMs(pid), 0) / clients.length,
  );
let cpuMsAtStart: number[] = [];
for (let sample = 1; sample <= samples; sample++) {
  await pause((Number(values.minutes) * 60_000) / samples - 1_000);
  const [own = 0, ...others] = await Promise.all(
    groups.map(async ({ clients }) => median(await Promise.all(clients.map(totalMiB)))),
  );
  if (sample === 1) cpuMsAtStart = cpuMsOfGroups();
  const compared = others.map(
    (other, at) => `; ${positionals[at]} ${other.toFixed(1)} MiB, ratio ${(own / other).toFixed(3)}`,
  );
  const minutes = (Number(values.minutes) * sample) / samples;
  console.log(`after ${minutes.toFixed(1)} minutes: ${own.toFixed(1)} MiB${compared.join('')}`);
}
const [ownMs = 0, ...othersMs] = cpuMsOfGroups().map((ms, at) => ms - cpuMsAtStart[at]!);
const comparedCpu = othersMs.map(
  (ms, at) => `; ${positionals[at]} ${ms.toFixed(0)} ms, ratio ${(ownMs / ms).toFixed(3)}`,
);
console.log(`CPU time of one agent: ${ownMs.toFixed(0)} ms${comparedCpu.join('')}`);
// A check that could not run would need less memory, so show what the checks have found.
for (const { checkout, fleet, clients } of groups) {
  const checks =
    await clients[0]!.get<Record<string, { Status: string; Output: string }>>('/v1/agent/checks');
  for (const [id, { Status, Output }] of Object.entries(checks ?? {}))
    console.log(`${checkout}: ${id} is ${Status}: ${Output}`);
  await fleet.stop();
}
