/**
 * What a change of health costs the servers: three servers with the catalog of `../large-catalog`, a webhook,
 * and a subscriber to `problem.*`. Half of the changes fail a random check, and the others heal it 4 s later.
 * Consul (`CONSUL`, or the program in PATH) has neither a webhook nor a subscriber. Each row and product gets
 * a new cluster.
 *
 *     npm run build && node test/bench/changes/run.ts [options]
 *
 *     --rows A,B       default: steady
 *         steady       CPU time per change, time to the subscriber, longest block and memory
 *         separate     the same without the outage guard, so that each change is a notification of its own
 *         crowded      the same as `steady`, with one open problem for each node and 100 routes
 *         rate         the highest rate at which 99 % of the events reach the subscriber within 1 s
 *     --products A,B   `rollcall`, `consul`, `bare` (see bare-server.ts), or the path of another built checkout;
 *                      default: rollcall,consul
 *     --nodes 5000  --changes 50 (a second)  --warm-up 40 (seconds)  --seconds 30  --port 19000
 *     --subscriber leader   or `follower`: the server to which the subscriber connects
 *     --profile FOLDER      writes a CPU profile of each server there, which makes the figures worse
 */

import { mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { CountingWebhook } from '../../e2e/counting-webhook.ts';
import { Program } from '../../launcher/program.ts';
import { launcherFlagsOf } from '../../launcher/service-flags.ts';
import { type Agent, Cluster, host } from '../consul/cluster.ts';
import { Catalog } from '../large-catalog/catalog.ts';
import type { Block } from '../support/block-meter.ts';
import { cpuMs, machineLine, median, quantile, rssMiB } from '../support/figures.ts';
import { send } from '../support/http-request.ts';
import { temporaryFolder, until } from '../support/program.ts';
import { withoutTypes } from '../support/without-types.ts';
import { healAfterMs, type Result, Workload } from './workload.ts';

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: 'steady' },
    products: { type: 'string', default: 'rollcall,consul' },
    nodes: { type: 'string', default: '5000' },
    changes: { type: 'string', default: '50' },
    // With the defaults, the servers take a snapshot after about 25 s. The next is due minutes later.
    'warm-up': { type: 'string', default: '40' },
    seconds: { type: 'string', default: '30' },
    port: { type: 'string', default: '19000' },
    subscriber: { type: 'string', default: 'leader' },
    profile: { type: 'string' },
  },
});
const perSecond = Number(values.changes);
const durationMs = Number(values.seconds) * 1_000;
const folder = temporaryFolder();
process.env.BENCH_FOLDER = folder;
if (values.profile !== undefined) {
  process.env.BENCH_PROFILES = resolve(values.profile);
  mkdirSync(values.profile, { recursive: true });
}

interface Run {
  readonly cluster: Cluster;
  readonly leader: Agent;
  readonly workload: Workload;
  readonly webhook: CountingWebhook;
  report(what: string, value: number): void;
}

interface Row {
  /** Keys of `notify`, other than the receiver. */
  readonly notify?: object;
  readonly hasOpenProblems?: boolean;
  measure(run: Run): Promise<void>;
}

/**
 * Each node matches exactly one of these routes, so that they cause the same notifications as the default
 * route.
 */
const hundredRoutes = Array.from({ length: 100 }, (_, number) => ({
  receiver: 'counter',
  match: { node: [`node-*${String(number).padStart(2, '0')}`, `node-${number}`], severity: 'critical' },
}));

const rows: Record<string, Row> = {
  steady: { measure: measureCost },
  separate: { notify: { outage: { min: 1_000_000 } }, measure: measureCost },
  crowded: {
    notify: { routes: [...hundredRoutes, { receiver: 'nobody' }] },
    hasOpenProblems: true,
    measure: measureCost,
  },
  rate: { measure: measureHighestRate },
};

/** `servers` begins with the leader. */
async function measureCpu(
  workload: Workload,
  servers: readonly Program[],
  report: Run['report'],
): Promise<Result> {
  const beforeMs = servers.map(({ pid }) => cpuMs(pid));
  const result = await workload.run(perSecond, durationMs);
  const perChangeMs = servers.map(({ pid }, at) => (cpuMs(pid) - beforeMs[at]!) / result.changes);
  report('CPU of the leader per change, ms', perChangeMs[0]!);
  report(
    'CPU of all servers per change, ms',
    perChangeMs.reduce((sum, ms) => sum + ms),
  );
  report('failed writes', result.failedWrites);
  return result;
}

async function measureCost({ cluster, leader, workload, webhook, report }: Run): Promise<void> {
  const isRollcall = cluster.name === 'rollcall';
  const servers = [leader, ...cluster.servers.filter((each) => each !== leader)].map(
    ({ program }) => program,
  );
  const toggleProfiles = () => {
    if (!isRollcall || values.profile === undefined) return;
    for (const server of servers) server.signal('SIGUSR1');
  };
  const notifiedBefore = webhook.accepted.size;
  toggleProfiles();
  const { changes, delaysMs } = await measureCpu(workload, servers, report);
  toggleProfiles();
  report('largest server, MiB', Math.max(...servers.map(({ pid }) => rssMiB(pid))));
  if (!isRollcall) return;
  report('notifications per change', (webhook.accepted.size - notifiedBefore) / changes);
  report('time to the subscriber, median, ms', median(delaysMs));
  report('time to the subscriber, p99, ms', quantile(delaysMs, 0.99));
  if (values.profile !== undefined) {
    console.log(`the profile of the leader is ${leader.program.pid}.cpuprofile`);
    await pause(3_000);
    return;
  }
  // The timer that measures blocks costs CPU time, so it runs afterwards. That time includes a snapshot.
  leader.program.signal('SIGUSR2');
  const saveSnapshot = pause(5_000).then(() => send({ host, port: leader.port, path: '/v1/snapshot' }));
  await workload.run(perSecond, durationMs / 2);
  if ((await saveSnapshot).status !== 200) throw new Error('the leader has not sent a snapshot');
  leader.program.signal('SIGUSR2');
  const read = async () => JSON.parse(readFileSync(`${folder}/${leader.program.pid}`, 'utf8')) as Block;
  report('longest block of the leader, ms of CPU time', (await until('the block is saved', read)).cpuMs);
}

/**
 * Raises the rate by a quarter at a time. Each step is measured for 8 s, once as many checks heal as fail.
 */
async function measureHighestRate({ cluster, workload, report }: Run): Promise<void> {
  if (cluster.name !== 'rollcall') return;
  let highest = 0;
  for (let rate = 400; ; rate *= 1.25) {
    await workload.run(rate, healAfterMs);
    const { changes, failedWrites, delaysMs } = await workload.run(rate, 8_000);
    const delayMs = quantile(delaysMs, 0.99);
    console.log(
      `  at ${Math.round(rate)} a second: p99 ${Math.round(delayMs)} ms, ${failedWrites} failed writes`,
    );
    if (failedWrites > 0 || delayMs >= 1_000) break;
    highest = changes / 8;
  }
  report('changes a second', highest);
}

/**
 * Fails the check that the workload leaves alone on every node, and waits until these failures are notified.
 */
async function openProblems(catalog: Catalog, port: number): Promise<void> {
  let next = 0;
  const work = async () => {
    while (next < catalog.nodes) await catalog.setStatus(port, { node: next++, slot: 2, at: 2 }, true);
  };
  await Promise.all(Array.from({ length: 16 }, work));
  await pause(15_000);
}

/** Commits before the events `problem.*` refuse that filter. */
async function kindToFollow(port: number): Promise<string> {
  const response = await fetch(`http://${host}:${port}/v1/events?after=0&limit=1&kind=problem.*`);
  await response.text();
  return response.ok ? 'problem.*' : 'check.changed';
}

async function measure(product: string, row: Row, report: Run['report']): Promise<void> {
  const isConsul = product === 'consul';
  const webhook = new CountingWebhook();
  const receivers = [{ name: 'counter', type: 'webhook', url: await webhook.start() }];
  const preloads = ['../large-catalog/preload', ...(values.profile === undefined ? [] : ['./profiler'])];
  const cluster = new Cluster(
    isConsul ? product : 'rollcall',
    mkdtempSync(`${folder}/`),
    Number(values.port),
    {
      clients: 0,
      tree: product.includes('/') ? product : undefined,
      nodeFlags: preloads.flatMap((name) => [
        '--import',
        withoutTypes(new URL(`${name}.ts`, import.meta.url)),
      ]),
      serverSettings: isConsul ? {} : { notify: { receivers, ...row.notify } },
    },
  );
  const subscription = new AbortController();
  try {
    await cluster.start();
    const catalog = new Catalog(Number(values.nodes), 100);
    await catalog.load((await cluster.leader()).port);
    const leader = await cluster.leader();
    if (row.hasOpenProblems) await openProblems(catalog, leader.port);
    const workload = new Workload(catalog, leader.port);
    const { port } = cluster.servers.find((each) => (each === leader) === (values.subscriber === 'leader'))!;
    const following = isConsul
      ? null
      : workload.subscribe(port, await kindToFollow(port), subscription.signal);
    following?.catch((error: unknown) => subscription.signal.aborted || console.log(`${product}: ${error}`));
    await workload.run(perSecond, Number(values['warm-up']) * 1_000);
    await row.measure({ cluster, leader, workload, webhook, report });
    if ((await cluster.leader()) !== leader) console.log(`${product}: the leader has changed`);
  } finally {
    subscription.abort();
    await cluster.stop();
    webhook.stop();
  }
}

/** The floor: only CPU time, and no webhook. */
async function measureBare(report: Run['report']): Promise<void> {
  const [logs, port] = [mkdtempSync(`${folder}/`), Number(values.port)];
  const file = withoutTypes(new URL('bare-server.ts', import.meta.url));
  const start = (...ports: number[]) =>
    new Program(process.execPath, [...launcherFlagsOf(), file, `${logs}/${ports[0]}`, ...ports.map(String)]);
  const programs = [start(port + 1), start(port + 2)];
  await pause(2_000);
  programs.unshift(start(port, port + 1, port + 2));
  const subscriber = await until('the bare leader listens', () => fetch(`http://${host}:${port}/`));
  // The stream ends with an error when the leader is killed.
  subscriber.body?.pipeTo(new WritableStream()).catch(() => {});
  const workload = new Workload(new Catalog(Number(values.nodes), 100), port);
  await workload.run(perSecond, Number(values['warm-up']) * 1_000);
  await measureCpu(workload, programs, report);
  await Promise.all(programs.map((program) => program.kill()));
}

const chosen = values.rows.split(',');
if (chosen.some((name) => !(name in rows))) throw new Error(`--rows: choose from ${Object.keys(rows)}`);
console.log(machineLine());
for (const name of chosen) {
  /** The figures of the first product. */
  const first = new Map<string, number>();
  for (const product of values.products.split(',')) {
    const report: Run['report'] = (what, value) => {
      const own = first.get(what);
      if (own === undefined) first.set(what, value);
      const ratio = own === undefined || value === 0 ? '' : ` (ratio ${(own / value).toPrecision(2)})`;
      console.log(`${product}: ${name}: ${what}: ${Number(value.toPrecision(3))}${ratio}`);
    };
    await (product === 'bare' ? measureBare(report) : measure(product, rows[name]!, report));
  }
}
