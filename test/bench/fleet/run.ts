/**
 * Three real servers and 20,000 remote agents, with a subscriber and a webhook. Most agents are light (see
 * `remote/light-agent.ts`), and the figures count only the servers. The exit code is 1 after a needless
 * election, a false failure, or a lost or doubled event.
 *
 *     npm run bench:fleet -- [options]
 *
 *     --agents 20000
 *     --real N             how many of them are real processes; default: one of 400
 *     --phases idle,burst,steady,failover,rolling,balance,restart   what follows the enrollment and the first join; see `remote/phases.ts`
 *     --seconds 60         of the phases `idle` and `steady`
 *     --burst-seconds 10   in which one check fails on every host
 *     --scheme https       with `http`, the only TLS is that inside the WebSocket
 *     --failed-after 60    seconds of `remote.failed_after`; 120 halves the pings, for a machine that is too slow
 *     --network 127.25     the first two bytes of all addresses
 *     --prepared FOLDER    keeps the enrolled hosts there, and uses them in later runs with the same `--real` and at most as many agents
 *     --profile FOLDER     writes a CPU profile of each server and phase, and prints the live heap
 *     --heap-snapshot      with `--profile`, also writes a heap snapshot of the leader at the end
 *     --program CHECKOUT   the built checkout whose servers and real agents run; default: this one
 *     --compare CHECKOUT   first runs the benchmark of a built checkout of 1.1.0 or later with the same options, and prints ratios
 */
import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../../proto/errors.ts';
import { root } from '../../docs/documents.ts';
import { CountingWebhook } from '../../e2e/counting-webhook.ts';
import { machineLine } from '../support/figures.ts';
import { temporaryFolder } from '../support/program.ts';
import { CheckedService } from './client-host.ts';
import { LogCounts } from './log-counts.ts';
import { Agents } from './remote/agents.ts';
import { figuresOf } from './remote/compared.ts';
import { type Figures, figureLine } from './remote/figures.ts';
import { Phases } from './remote/phases.ts';
import { prepare } from './remote/prepare.ts';
import { Servers } from './remote/servers.ts';
import { delaysText } from './sampler.ts';
import { Subscriber } from './subscriber.ts';

const laterPhases = ['idle', 'burst', 'steady', 'failover', 'rolling', 'balance', 'restart'] as const;
type Phase = 'join' | (typeof laterPhases)[number];

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values } = parseArgs({
  options: {
    agents: text('20000'),
    real: { type: 'string' },
    phases: text(laterPhases.join()),
    seconds: text('60'),
    'burst-seconds': text('10'),
    scheme: text('https'),
    'failed-after': text('60'),
    network: text('127.25'),
    prepared: { type: 'string' },
    profile: { type: 'string' },
    'heap-snapshot': { type: 'boolean' },
    program: text(root),
    compare: { type: 'string' },
  },
});
const count = Number(values.agents);
const real = Number(values.real ?? Math.ceil(count / 400));
const chosen = values.phases.split(',').filter((name) => name !== '') as Phase[];
if (chosen.some((name) => name === 'join' || !laterPhases.includes(name)))
  throw new Error(`--phases takes some of ${laterPhases.join()}`);
const { network, scheme, profile } = values;
const failedAfterMs = Number(values['failed-after']) * 1_000;

console.log(`${machineLine()}, ${JSON.stringify(values)}`);
// Version 1.1.0 has no phase `balance`.
const sharedArgs = Object.entries({ ...values, phases: chosen.filter((name) => name !== 'balance').join() })
  .filter(([name]) => !['compare', 'program', 'profile', 'heap-snapshot'].includes(name))
  .map(([name, value]) => `--${name}=${value}`);
const others = values.compare === undefined ? {} : await figuresOf(values.compare, sharedArgs);

const logs = new LogCounts();
const webhook = new CountingWebhook();
const subscriber = new Subscriber();
// The configuration files of the hosts have absolute paths, so prepared hosts always run in the same folder.
const folder = values.prepared === undefined ? temporaryFolder() : resolve(values.prepared, 'running');
const common = { folder, network, checkout: resolve(values.program) };
const servers = new Servers({
  ...common,
  scheme,
  webhookUrl: await webhook.start(),
  isInspected: profile !== undefined,
  onLog: (line) => logs.add('a server', line),
});
const agents = new Agents({
  ...common,
  count,
  real,
  settings: { urls: servers.remoteUrls, failedAfterMs },
  serviceUrl: await new CheckedService().listen(() => {}),
  onLog: (line) => logs.add('an agent', line),
});
const settings = JSON.stringify({ network });
const { emptyRssMiB, enrollMs } = await prepare(servers, agents, {
  folder,
  settings,
  copy: values.prepared,
});
const [seconds, burstSeconds] = [Number(values.seconds), Number(values['burst-seconds'])];
const phases = new Phases({
  servers,
  agents,
  subscriber,
  webhook,
  count,
  real,
  seconds,
  burstSeconds,
  failedAfterMs,
  emptyRssMiB,
});
const figures: Figures = { enrollMs };
let { term } = await servers.leader();
let needlessElections = 0;

const failedHosts = () => [...subscriber.failedAtMs.keys()].filter((node) => node.startsWith('node-')).length;

function fail(line: string): void {
  console.log(`WRONG: ${line}`);
  process.exitCode = 1;
}

/** Returns a function that saves the profiles. A server that was killed meanwhile has none. */
async function startProfiles(name: Phase, into: string): Promise<() => Promise<void>> {
  mkdirSync(into, { recursive: true });
  const pids = servers.hosts.map(({ pid }) => pid);
  for (const host of servers.hosts) await (await servers.inspector(host)).startProfile();
  return async () => {
    const leader = (await servers.leader()).host;
    for (const host of servers.hosts.filter(({ pid }) => pids.includes(pid))) {
      const inspector = await servers.inspector(host);
      await inspector.saveProfile(`${into}/${name}-${host === leader ? 'leader' : host.name}.cpuprofile`);
      console.log(`  live heap of ${host.name}: ${(await inspector.liveHeapMiB()).toFixed(1)} MiB`);
    }
  };
}

/** The run continues after an error. */
async function runPhase(name: Phase): Promise<void> {
  console.log(`${name}:`);
  const saveProfiles = profile === undefined ? undefined : await startProfiles(name, profile);
  const cpuMs = () => [...servers.hosts, agents].map((each) => each.cpuMs());
  const [startMs, beforeMs, first] = [performance.now(), cpuMs(), subscriber.delaysMs.length];
  const progress = setInterval(() => {
    const usedS = cpuMs().map((usedMs, at) => Math.round((usedMs - beforeMs[at]!) / 1_000));
    console.log(
      `  ${subscriber.joined.size} joined, ${subscriber.missing} changes on their way, CPU ${usedS.join('/')} s, RSS ${servers.rssMiB().join('/')} MiB`,
    );
  }, 30_000);
  const found: Figures = await phases[name]().catch((error: unknown) => {
    fail(`${name}: ${messageOf(error)}`);
    return {};
  });
  clearInterval(progress);
  const tookMs = performance.now() - startMs;
  const percents = cpuMs().map((usedMs, at) => Math.round((100 * (usedMs - beforeMs[at]!)) / tookMs));
  const leader = await servers.leader();
  needlessElections += leader.term - term;
  term = leader.term;
  console.log(
    `  ${(tookMs / 1_000).toFixed(1)} s, CPU ${percents.slice(0, -1).join('/')} % (agents ${percents.at(-1)} %), RSS ${servers.rssMiB().join('/')} MiB (empty ${emptyRssMiB}), ${leader.host.name} leads in term ${term}, ${failedHosts()} hosts have failed so far, ${delaysText(subscriber.delaysMs.slice(first))}`,
  );
  console.log(`  calls of the light agents: ${await agents.takeCalls()}`);
  Object.assign(figures, found);
  for (const [kind, value] of Object.entries(found))
    console.log(`  ${figureLine(kind as keyof Figures, value)}`);
  await saveProfiles?.();
}

subscriber
  .follow(
    servers.hosts.map(({ url }) => url),
    servers.headers,
  )
  .catch((error: unknown) => fail(`subscriber: ${messageOf(error)}`));
for (const name of ['join' as const, ...chosen]) await runPhase(name);

console.log('\nResults');
for (const [kind, value] of Object.entries(figures))
  console.log(figureLine(kind as keyof Figures, value, others));
const { events, gaps, outOfOrder, otherFailures, otherRecoveries } = subscriber.counts;
const faults = {
  'needless elections': needlessElections - phases.neededTerms,
  'failed hosts': failedHosts(),
  'false or doubled failures of checks': otherFailures,
  'doubled recoveries': otherRecoveries,
  'lost changes': subscriber.missing,
  [`gaps or wrong offsets in ${events} events`]: gaps + outOfOrder,
};
for (const [what, times] of Object.entries(faults)) (times === 0 ? console.log : fail)(`${what}: ${times}`);
for (const line of logs.lines()) console.log(line);
if (values['heap-snapshot'] && profile !== undefined)
  await (await servers.inspector((await servers.leader()).host)).saveHeapSnapshot(
    `${profile}/leader.heapsnapshot`,
  );
process.exit();
