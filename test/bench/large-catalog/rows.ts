/** The measurements of `run.ts`. */
import { setMaxListeners } from 'node:events';
import { readFile, rm } from 'node:fs/promises';
import { setPriority } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { type Agent, type Cluster, host } from '../consul/cluster.ts';
import type { Block } from '../support/block-meter.ts';
import { cpuMs, median, rssMiB } from '../support/figures.ts';
import { send } from '../support/http-request.ts';
import { until } from '../support/program.ts';
import { atRate } from '../support/steady-rate.ts';
import type { Catalog } from './catalog.ts';
import { runDnsLoad } from './dns-load.ts';

export interface Run {
  readonly cluster: Cluster;
  readonly catalog: Catalog;
  readonly durationMs: number;
  readonly changesPerSecond: number;
  /** Number of client agents in the rows that have many. */
  readonly agents: number;
  report(what: string, value: number): void;
}

const large = '/v1/health/service/large';
const any = '/v1/health/state/any';
const filtered = (path: string, filter: string) => `${path}?filter=${encodeURIComponent(filter)}`;
const otherReads = [
  '/v1/snapshot',
  '/v1/problems',
  '/v1/events/snapshot',
  '/v1/events?after=0&limit=1000',
  '/v1/catalog/nodes?pretty&near=_agent',
  '/metrics',
  '/v1/events/history/service/large',
];

/** Those with many agents come last, because the agents stay. */
export const rows: Record<string, (run: Run) => Promise<void>> = {
  memory: async ({ cluster, report }) =>
    report('largest server, MiB', Math.max(...cluster.servers.map(({ program }) => rssMiB(program.pid)))),
  'filter-service': (run) =>
    readCost(run, (at) => filtered(any, `ServiceName == "small-${at % run.catalog.smallServices}"`)),
  'filter-rack': (run) => readCost(run, (at) => filtered(large, `Node.Meta.rack == "r${at % 50}"`)),
  services: (run) => readCost(run, () => '/v1/catalog/services'),
  critical: (run) => readCost(run, () => '/v1/health/state/critical'),
  'dns-services': (run) => dnsRate(run, run.catalog.smallServices, (at) => `small-${at}.service.consul`, 0),
  'dns-unknown': (run) => dnsRate(run, 100_000, (at) => `unknown-${at}.node.consul`, 3),
  metrics,
  readers: (run) => stability(run, Array(8).fill(run.cluster.clients[0]), () => any),
  watchers: (run) =>
    stability(run, Array(100).fill(run.cluster.clients[0]), (index) => `${large}?index=${index}`),
  'leader-readers': (run) => atLeader(run, 8, () => any),
  'leader-watchers': (run) => atLeader(run, 100, (index) => `${large}?index=${index}`),
  'leader-overload': (run) => {
    let serial = 0;
    return atLeader(run, 200, () => filtered(any, `Name != "${serial++}"`));
  },
  'leader-others': (run) => {
    let serial = 0;
    return atLeader(run, 16, () => otherReads[serial++ % otherReads.length]!);
  },
  'one-change': oneChange,
  'watching-agents': async (run) =>
    stability(run, await manyAgents(run), (index) => `${large}?index=${index}`),
};

/** Resolves with the number of failed writes. */
export async function duringChanges(
  { cluster, catalog, changesPerSecond }: Run,
  work: () => Promise<unknown>,
  writesMs: number[] = [],
): Promise<number> {
  const { port } = await cluster.leader();
  const writes: Promise<boolean>[] = [];
  const stop = atRate(changesPerSecond, () => {
    const startMs = performance.now();
    writes.push(catalog.change(port).finally(() => writesMs.push(performance.now() - startMs)));
  });
  await work().finally(stop);
  return (await Promise.all(writes)).filter((isWritten) => !isWritten).length;
}

async function cpuDuring(agents: readonly Agent[], work: () => Promise<unknown>) {
  const total = () => agents.reduce((sum, { program }) => sum + cpuMs(program.pid), 0);
  const [before, startMs] = [total(), performance.now()];
  await work();
  return { usedMs: total() - before, wallMs: performance.now() - startMs };
}

/** CPU time in milliseconds, less what the agents use in the same time without `work`. */
async function extraCpuMs(
  agents: readonly Agent[],
  idleMs: number,
  work: () => Promise<unknown>,
): Promise<number> {
  const idle = await cpuDuring(agents, () => pause(idleMs));
  const busy = await cpuDuring(agents, work);
  return busy.usedMs - (idle.usedMs / idle.wallMs) * busy.wallMs;
}

/** Four readers at a client agent. */
async function readCost(run: Run, pathOf: (serial: number) => string): Promise<void> {
  const client = run.cluster.clients[0]!;
  let [serial, failed] = [0, 0];
  const read = async (endMs: number) => {
    while (performance.now() < endMs) {
      const { status, bytes } = await send({ host, port: client.port, path: pathOf(serial++) });
      if (status !== 200 || bytes < 10) failed++;
    }
  };
  const readFor = (durationMs: number) =>
    Promise.all([1, 2, 3, 4].map(() => read(performance.now() + durationMs)));
  await duringChanges(run, async () => {
    await readFor(run.durationMs / 3);
    const warmUp = serial;
    const usedMs = await extraCpuMs([...run.cluster.servers, client], run.durationMs, () =>
      readFor(run.durationMs),
    );
    run.report('CPU per read, ms', usedMs / (serial - warmUp));
  });
  if (failed > 0) run.report('failed or empty reads', failed);
}

async function dnsRate(run: Run, count: number, nameOf: (at: number) => string, code: number): Promise<void> {
  const names = Array.from({ length: count }, (_, at) => nameOf(at));
  const load = { port: run.cluster.clients[0]!.dnsPort, names, code, durationMs: run.durationMs };
  await duringChanges(run, async () => {
    await runDnsLoad(load);
    const measuring = runDnsLoad(load);
    const { usedMs } = await cpuDuring([...run.cluster.servers, ...run.cluster.clients], () => measuring);
    const { perSecond, wrong } = await measuring;
    run.report('queries a second', perSecond);
    run.report('CPU per query with that of the changes, ms', usedMs / ((perSecond * run.durationMs) / 1_000));
    if (wrong > 0) run.report('other response codes', wrong);
  });
}

async function metrics(run: Run): Promise<void> {
  if (run.cluster.name === 'consul') return;
  const { port } = await run.cluster.leader();
  const timesMs: number[] = [];
  await duringChanges(run, async () => {
    while (timesMs.length < 21) {
      const startMs = performance.now();
      const { status } = await send({ host, port, path: '/metrics' });
      if (status !== 200) throw new Error(`/metrics: status ${status}`);
      timesMs.push(performance.now() - startMs);
      await pause(100);
    }
  });
  run.report('median, ms', median(timesMs));
}

/** One reader at each of `agents` repeats its request, with the index of its last answer. */
function startReaders(agents: readonly Agent[], pathOf: (index: number) => string) {
  const controller = new AbortController();
  const { signal } = controller;
  setMaxListeners(0, signal);
  const readers = {
    answers: 0,
    refused: 0,
    failures: 0,
    indexes: agents.map(() => 0),
    stop: () => controller.abort(),
  };
  const read = async ({ port }: Agent, at: number) => {
    for (;;) {
      const { status, index } = await send({ host, port, path: pathOf(readers.indexes[at]!), signal });
      if (signal.aborted) return;
      readers[status === 200 ? 'answers' : status === 429 ? 'refused' : 'failures']++;
      if (status === 200) readers.indexes[at] = index;
      else await pause(100);
    }
  };
  for (const [at, agent] of agents.entries()) void read(agent, at);
  return readers;
}

async function stability(
  run: Run,
  agents: readonly Agent[],
  pathOf: (index: number) => string,
): Promise<void> {
  const { cluster, report } = run;
  const measured = cluster.name === 'rollcall' ? cluster.servers : [];
  const termBefore = await term(cluster);
  for (const { program } of measured) program.signal('SIGUSR2');
  const readers = startReaders(agents, pathOf);
  const writesMs: number[] = [];
  const failedWrites = await duringChanges(run, () => pause(run.durationMs * 4).then(readers.stop), writesMs);
  const blocks = await Promise.all(measured.map(longestBlock));
  report('elections', (await term(cluster)) - termBefore);
  report('failed writes', failedWrites);
  report('median write, ms', median(writesMs));
  report('slowest write, ms', Math.max(...writesMs));
  report('answers', readers.answers);
  report('reads with status 429', readers.refused);
  report('failed reads', readers.failures);
  report(
    'largest process, MiB',
    Math.max(...[...cluster.servers, ...agents].map(({ program }) => rssMiB(program.pid))),
  );
  if (blocks.length === 0) return;
  report('longest block of a server, ms', Math.max(...blocks.map((block) => block.wallMs)));
  report('longest block of a server, ms of CPU', Math.max(...blocks.map((block) => block.cpuMs)));
}

/** A server answers HTTP on Raft's thread. */
async function atLeader(run: Run, readers: number, pathOf: (index: number) => string): Promise<void> {
  await stability(run, Array(readers).fill(await run.cluster.leader()), pathOf);
}

export async function longestBlock({ program }: Agent): Promise<Block> {
  const file = `${process.env.BENCH_FOLDER}/${program.pid}`;
  await rm(file, { force: true });
  program.signal('SIGUSR2');
  return until('a server has reported its blocks', async () => JSON.parse(await readFile(file, 'utf8')));
}

async function term(cluster: Cluster): Promise<number> {
  const response = await fetch(`http://${host}:${(await cluster.leader()).port}/v1/agent/self`);
  return Number(((await response.json()) as { Stats: { raft: { term: string } } }).Stats.raft.term);
}

async function manyAgents({ cluster, agents }: Run): Promise<readonly Agent[]> {
  while (cluster.clients.length < agents) {
    const length = Math.min(4, agents - cluster.clients.length);
    await Promise.all(Array.from({ length }, () => cluster.addClient()));
  }
  // In production, a server does not wait for a core because a hundred agents are busy.
  for (const { program } of cluster.clients) setPriority(program.pid, 19);
  return cluster.clients;
}

/** Without other changes. */
async function oneChange(run: Run): Promise<void> {
  const { cluster, catalog } = run;
  const readers = startReaders(await manyAgents(run), (index) => `${large}?index=${index}`);
  const allAfter = (index: number) =>
    until(
      'all watchers have an answer',
      async () => Math.min(...readers.indexes) > index || undefined,
      180_000,
    );
  const change = async () => {
    const index = Math.max(...readers.indexes);
    if (!(await catalog.toggle((await cluster.leader()).port, 0))) throw new Error('the write failed');
    await allAfter(index);
  };
  try {
    await allAfter(0);
    await change();
    const rounds = 3;
    const idle = await cpuDuring(cluster.servers, () => pause(run.durationMs * 2));
    const { usedMs, wallMs } = await cpuDuring(cluster.servers, async () => {
      for (let round = 0; round < rounds; round++) await change();
    });
    run.report('time until all agents have answered, ms', wallMs / rounds);
    run.report('CPU of the servers in that time, ms', usedMs / rounds);
    run.report(
      'their CPU in as much time without a change, ms',
      ((idle.usedMs / idle.wallMs) * wallMs) / rounds,
    );
  } finally {
    readers.stop();
  }
}
