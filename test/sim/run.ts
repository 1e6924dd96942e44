/** `npm run sim`: simulates one or many seeds; see `usage`. Many seeds run in parallel, and the first failure ends the program. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { runSeed, type SeedOptions, type SeedResult } from './run-seed.ts';
import { isSystemFaultKind, type SystemFaultKind, systemFaultKinds } from './system/faults.ts';

const usage = `Simulates a cluster in virtual time, with random faults that depend on the seed only, and checks it.

npm run sim -- [OPTIONS]            servers with simplified agents, clients and gossip
npm run sim -- --gossip [OPTIONS]   the gossip of many members
npm run sim -- --system [OPTIONS]   whole agents and servers
npm run sim -- --notify [OPTIONS]   notifications of three servers

--seed SEED         default: random
--seeds COUNT       runs COUNT seeds, starting with the number SEED
--minutes MINUTES   virtual time with faults; default 1, with --gossip 2
--nodes COUNT       servers, default 5; with --gossip members, default 50
--agents COUNT      agents that are not servers
--faults KIND,…     only with --system: ${systemFaultKinds.join(', ')}
--transitions N     only for servers: status changes of checks per second
--subscribers COUNT only for servers: readers of the event log
--early-batch N     only for servers: commands that a leader appends without waiting for earlier ones`;

/** After a failure, the first line of the timeline and this number of its last lines are printed. */
const timelineLinesMax = 60;

if (isMainThread) await main();
else {
  const port = parentPort!;
  port.on('message', (seed: string) => {
    // A rejection is a bug of the simulator and ends the worker.
    void runSeed(seed, workerData as SeedOptions).then((result) => port.postMessage(result));
  });
}

async function main(): Promise<void> {
  const values = parseOptions();
  if (values.help) {
    console.log(usage);
    return;
  }
  const { gossip, system, notify, 'early-batch': earlyBatch } = values;
  const count = integer('seeds', values.seeds, 1);
  const options: SeedOptions = {
    gossip,
    notify,
    nodes: integer('nodes', values.nodes ?? (gossip ? '50' : '5'), 1),
    minutes: positive('minutes', values.minutes ?? (gossip ? '2' : '1')),
    ...(values.agents !== undefined && { agents: integer('agents', values.agents, 1) }),
    ...(values.transitions !== undefined && {
      transitionsPerSecond: positive('transitions', values.transitions),
    }),
    ...(values.subscribers !== undefined && {
      subscribers: integer('subscribers', values.subscribers, 0),
    }),
    ...(earlyBatch !== undefined && { earlyBatch: integer('early-batch', earlyBatch, 1) }),
    ...(system && {
      system: {
        ...(values.nodes !== undefined && { nodes: integer('nodes', values.nodes, 1) }),
        ...(values.faults !== undefined && { faults: faultKinds(values.faults) }),
      },
    }),
  };
  const servers = notify ? 'notifications' : 'servers';
  const simulated = system ? 'whole agents and servers' : gossip ? 'gossip' : servers;
  console.log(`Simulating ${simulated} for ${options.minutes} virtual minutes, with random faults.`);
  if (count === 1) {
    report(await runSeed(values.seed, options));
    return;
  }
  const first = integer('seed', values.seed, 0);
  const startedMs = performance.now();
  await runInParallel(
    Array.from({ length: count }, (_, n) => String(first + n)),
    options,
  );
  const seconds = (performance.now() - startedMs) / 1_000;
  console.log(
    `All ${count} seeds passed in ${seconds.toFixed(1)} s (${Math.round((3_600 * count) / seconds)} per hour).`,
  );
}

function parseOptions() {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  try {
    return parseArgs({
      options: {
        help: flag,
        gossip: flag,
        system: flag,
        notify: flag,
        seed: { type: 'string', default: String(Date.now() % 1_000_000) },
        seeds: { type: 'string', default: '1' },
        nodes: text,
        minutes: text,
        faults: text,
        agents: text,
        transitions: text,
        subscribers: text,
        'early-batch': text,
      },
    }).values;
  } catch (error) {
    return exitWithUsageError((error as Error).message);
  }
}

/** One worker per processor; each runs one seed at a time. */
function runInParallel(seeds: readonly string[], options: SeedOptions): Promise<void> {
  const waiting = [...seeds];
  let left = seeds.length;
  return new Promise((resolve, reject) => {
    for (let n = Math.min(availableParallelism(), seeds.length); n > 0; n--) {
      const worker = new Worker(new URL(import.meta.url), { workerData: options });
      const next = () => {
        const seed = waiting.shift();
        if (seed !== undefined) worker.postMessage(seed);
        else void worker.terminate();
      };
      worker.on('error', reject);
      worker.on('message', (result: SeedResult) => {
        report(result);
        left -= 1;
        if (left === 0) resolve();
        next();
      });
      next();
    }
  });
}

/** A failure ends the program. */
function report({ seed, failures, timeline, summary, repeat }: SeedResult): void {
  if (failures.length === 0) {
    console.log(`Seed ${seed} passed: ${summary}`);
    return;
  }
  const isLong = timeline.length > timelineLinesMax;
  const shown = isLong ? [timeline[0], '…', ...timeline.slice(-timelineLinesMax)] : timeline;
  console.log(`Seed ${seed} failed. What happened, in virtual seconds:`);
  for (const line of shown) console.log(`  ${line}`);
  for (const failure of failures) console.log(`Violated rule: ${failure}`);
  console.log(`Repeat with: ${repeat}`);
  process.exit(1);
}

function faultKinds(text: string): SystemFaultKind[] {
  return text.split(',').map((kind) => {
    if (isSystemFaultKind(kind)) return kind;
    return exitWithUsageError(`--faults: unknown kind "${kind}"; known are ${systemFaultKinds.join(', ')}`);
  });
}

function integer(name: string, text: string, min: number): number {
  const number = Number(text);
  if (Number.isSafeInteger(number) && number >= min) return number;
  return exitWithUsageError(`--${name} must be an integer of at least ${min}, not "${text}"`);
}

function positive(name: string, text: string): number {
  const number = Number(text);
  return number > 0 ? number : exitWithUsageError(`--${name} must be a number above 0, not "${text}"`);
}

function exitWithUsageError(reason: string): never {
  console.error(`${reason}\nSee npm run sim -- --help`);
  process.exit(2);
}
