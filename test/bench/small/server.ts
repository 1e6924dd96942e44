/** The parts of the benchmark in which one server checks devices or websites. */
import { execSync } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { type Installed, startSingleServer } from '../support/packages.ts';
import { temporaryFolder } from '../support/program.ts';
import { provideSystemctl } from '../support/systemctl.ts';
import { startInternet, urlOf } from '../websites/internet.ts';
import { countSyncs, type Figures, ratesPerDay, requirePassing, wholeCpuMs, writtenMB } from './meters.ts';

async function startServer({ launcher, defaultChecks }: Installed, checks: readonly unknown[] = []) {
  const etc = temporaryFolder();
  provideSystemctl();
  execSync('ip link set lo up');
  copyFileSync(defaultChecks, join(etc, 'checks.yaml'));
  writeFileSync(join(etc, 'own.json'), JSON.stringify({ checks, enable_local_script_checks: true }));
  return startSingleServer(launcher, 8500, ['--config', etc]);
}

/** Targets in 10.`network`.0.0/16, which answers until its local route is deleted. */
function addDevices(network: number, count: number) {
  execSync(`ip route add local 10.${network}.0.0/16 dev lo`);
  return Array.from({ length: count }, (_, at) => ({
    name: `device-${network}-${at}`,
    checks: [
      { id: 'ping', icmp: `10.${network}.${Math.floor(at / 250)}.${1 + (at % 250)}`, interval: '30s' },
    ],
  }));
}

function answeredPings(): number {
  const [names, counts] = readFileSync('/proc/net/snmp', 'utf8').match(/^Icmp: .*/gm)!;
  return Number(counts!.split(' ')[names!.split(' ').indexOf('OutEchoReps')]);
}

export async function pings(installed: Installed): Promise<Figures> {
  const server = await startServer(installed);
  server.apply(addDevices(60, 500));
  await pause(90_000);
  const [cpuBeforeMs, pingsBefore] = [wholeCpuMs(server.program.pid), answeredPings()];
  await pause(90_000);
  const count = answeredPings() - pingsBefore;
  const cpuMs = wholeCpuMs(server.program.pid) - cpuBeforeMs;
  requirePassing(await server.checksIn('any'), 500);
  return { 'CPU time for a ping, with all work of the server (ms)': cpuMs / count, 'pings, of 1,500': count };
}

export async function outage(installed: Installed): Promise<Figures> {
  const runs = join(temporaryFolder(), 'runs');
  const script = { id: 'script', args: ['sh', '-c', `date +%s%3N >>${runs}`], interval: '5s' };
  const server = await startServer(installed, [script]);
  server.apply([...addDevices(60, 500), ...addDevices(61, 200)]);
  // An interface without ARP drops the pings without an error, as a router does.
  execSync(`ip link add v0 type veth peer v1; ip link set v1 up; ip link set v0 arp off up
    ip address add 10.59.0.1/24 dev v0; ip route add 10.60.0.0/16 dev v0`);
  await pause(60_000);
  requirePassing(await server.checksIn('any'), 700);
  execSync('ip route delete local 10.60.0.0/16 dev lo');
  const [startMs, pingsBefore] = [Date.now(), answeredPings()];
  const healthyPings = pause(60_000).then(() => answeredPings() - pingsBefore);
  const reported = async () =>
    (await server.checksIn('critical')).filter(({ CheckID }) => CheckID === 'ping');
  while ((await reported()).length < 500) await pause(1_000);
  const seconds = (Date.now() - startMs) / 1_000;
  const answers = await healthyPings;
  const timesMs = [...readFileSync(runs, 'utf8').trim().split('\n').map(Number), Date.now()];
  const pausesMs = timesMs.slice(1).flatMap((atMs, at) => (atMs > startMs ? atMs - timesMs[at]! : []));
  return {
    'time until the last device is reported (s)': seconds,
    'pings of the healthy devices in the first minute, of 400': answers,
    'longest pause of a script with an interval of 5 s (s)': Math.max(...pausesMs) / 1_000,
  };
}

export async function disk(installed: Installed, minutes: number): Promise<Figures> {
  startInternet(temporaryFolder(), ['small'], false);
  const server = await startServer(installed);
  const websites = Array.from({ length: 30 }, (_, at) => ({
    name: `site-${at}`,
    checks: [{ id: 'website', http: urlOf('small', at), interval: '1m' }],
  }));
  server.apply(websites);
  const { pid } = server.program;
  const syncs = countSyncs(pid);
  const rates = await ratesPerDay(minutes, () => ({
    'written a day (MB)': writtenMB(pid),
    'syncs a day': syncs(),
  }));
  requirePassing(await server.checksIn('any'), 30);
  return rates;
}
