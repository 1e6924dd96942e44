/**
 * Measures how fast three quiet servers take a burst of registrations over 64 connections, with the Node.js and
 * the launcher of the packages. Each run has a new cluster. Then a check fails on 2,000 of these hosts at once.
 *
 *     npm run build && node test/bench/burst.ts [options] [PROGRAM…]
 *
 *     --rounds 3
 *     --registrations 3000
 *     --idle-seconds 10     before the burst. With more than 60, all clusters wait at the same time
 *
 * A PROGRAM is `previous`, `rollcall`, or the path of a built checkout; default: the first two. Ratios are to the first.
 */
import { Agent, get, request } from 'node:http';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Host } from '../launcher/host.ts';
import { machineLine, median } from './support/figures.ts';
import { extractPreviousRelease, install } from './support/packages.ts';
import { temporaryFolder, until } from './support/program.ts';

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values, positionals } = parseArgs({
  options: { rounds: text('3'), registrations: text('3000'), 'idle-seconds': text('10') },
  allowPositionals: true,
});
const names = positionals.length > 0 ? positionals : ['previous', 'rollcall'];
const previous = extractPreviousRelease();
const [registrations, idleMs] = [Number(values.registrations), Number(values['idle-seconds']) * 1_000];
const failingHosts = 2_000;
let clusterCount = 0;

async function startCluster(launcher: string) {
  const hosts = [1, 2, 3].map((at) => `127.54.${clusterCount}.${at}`);
  clusterCount++;
  const programs = hosts.map((host, at) => {
    const server = new Host(`server-${at}`, temporaryFolder(), {
      bind: host,
      client: host,
      command: [launcher],
      output: 'show',
    });
    server.configure({
      server: true,
      bootstrap_expect: 3,
      retry_join: hosts,
      retry_interval: '1s',
      log_level: 'error',
    });
    return server.start(server.flags);
  });
  const leader = () =>
    until('a leader', async () => {
      const address = (await (await fetch(`http://${hosts[0]}:8500/v1/status/leader`)).json()) as string;
      return address.split(':')[0] || undefined;
    });
  await leader();
  return { programs, leader };
}

/** Registers the hosts from 0 to `count`, each with a service whose check has this status. */
async function register(host: string, count: number, Status: string): Promise<void> {
  const agent = new Agent({ keepAlive: true });
  let next = 0;
  const put = (at: number) =>
    new Promise<void>((resolve, reject) => {
      const Check = { CheckID: 'web', Name: 'HTTP', ServiceID: 'web', Status };
      const body = {
        Node: `web-${at}`,
        Address: '192.0.2.1',
        Service: { ID: 'web', Service: `web-${at % 100}` },
        Check,
      };
      request({ host, port: 8500, method: 'PUT', path: '/v1/catalog/register', agent }, (response) =>
        response.resume().statusCode === 200 ? resolve() : reject(new Error(`status ${response.statusCode}`)),
      )
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  const connection = async () => {
    while (next < count) await put(next++);
  };
  await Promise.all(Array.from({ length: 64 }, connection));
  agent.destroy();
}

/** Resolves when a subscriber has an alert for each of the failing hosts. */
function allAlerts(host: string): Promise<void> {
  const nodes = new Set<string>();
  return new Promise((resolve) =>
    get(`http://${host}:8500/v1/events/stream?kind=alert.*&after=0`, (response) =>
      createInterface(response)
        .on('line', (line) => {
          const node = /"Node":"(web-\d+)"/.exec(line)?.[1];
          if (node !== undefined && nodes.add(node).size === failingHosts) resolve();
        })
        .on('error', () => {}),
    ),
  );
}

async function measure({ programs, leader }: Awaited<ReturnType<typeof startCluster>>): Promise<number[]> {
  const host = await leader();
  const startMs = performance.now();
  await register(host, registrations, 'passing');
  const perSecond = (registrations / (performance.now() - startMs)) * 1_000;
  const alerts = allAlerts(host);
  await pause(1_000);
  const failureMs = performance.now();
  await Promise.all([register(host, failingHosts, 'critical'), alerts]);
  const alertsMs = performance.now() - failureMs;
  await Promise.all(programs.map((program) => program.kill()));
  return [perSecond, alertsMs];
}

console.log(machineLine());
const launchers = names.map((name) => install(name, previous).launcher);
const turns = Array.from({ length: Number(values.rounds) }, () => launchers).flat();
const waiting = [];
if (idleMs > 60_000) {
  for (const launcher of turns) waiting.push(await startCluster(launcher));
  await pause(idleMs);
}
const runs = names.map((): number[][] => []);
for (const [turn, launcher] of turns.entries()) {
  const cluster = waiting[turn] ?? (await startCluster(launcher));
  if (waiting.length === 0) await pause(idleMs);
  runs[turn % names.length]!.push(await measure(cluster));
}
const medians = runs.map((rows) => [0, 1].map((at) => median(rows.map((row) => row[at]!))));
for (const [index, figures] of medians.entries()) {
  const [rate, alerts] = figures.map(
    (figure, at) => `${figure.toFixed()} (${(figure / medians[0]![at]!).toFixed(2)}×)`,
  );
  const single = runs[index]!.map(([perSecond]) => perSecond!.toFixed()).join(', ');
  console.log(`${names[index]}: registrations a second ${rate} of ${single}; ms until all alerts ${alerts}`);
}
process.exit(0);
