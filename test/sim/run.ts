/**
 * `npm run sim`: simulates one or many seeds; see `usage`. Many seeds run in parallel, and those that failed
 * are listed at the end.
 */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { parseDuration } from '../../proto/time/duration.ts';
import { runSeed, type SeedOptions, type SeedResult } from './run-seed.ts';
import {
  hostFaultKinds,
  isSystemFaultKind,
  type SystemFaultKind,
  systemFaultKinds,
} from './system/faults.ts';

const usage = `Simulates a cluster in virtual time, with random faults that depend on the seed only, and checks it.

npm run sim -- [OPTIONS]            Raft, with harsh faults of disks, clocks and the network
npm run sim -- --gossip [OPTIONS]   the gossip of many members
npm run sim -- --system [OPTIONS]   whole agents and servers
npm run sim -- --targets [OPTIONS]  the same, checking targets without an agent
npm run sim -- --remote [OPTIONS]   remote agents and sites behind NAT
npm run sim -- --liar [OPTIONS]     an enrolled cluster in which one client host lies; with --remote, a remote host
npm run sim -- --locks [OPTIONS]    keys, transactions, sessions and locks
npm run sim -- --notify [OPTIONS]   notifications of three servers
npm run sim -- --pairs [OPTIONS]    the messages of two histories that differ in one thing; ignores --minutes
npm run sim -- --days N [OPTIONS]   a history of two teams that lasts N days; --year is --days 365
npm run sim -- --for DURATION       all of these in turn, with random seeds, as in --for 60m; accepts only --workers

--seed SEED         default: random
--seeds COUNT       runs COUNT seeds, starting with the number SEED
--workers COUNT     seeds at the same time; default: the number of processors
--minutes MINUTES   virtual time with faults; default 1, with --gossip 2
--nodes COUNT       servers, default 5; with --gossip members, default 50
--agents COUNT      agents that are not servers
--faults KIND,…     only with --system: ${systemFaultKinds.join(', ')};
                    "hosts" means all kinds that leave the network working
--transitions N     only for Raft: status changes of checks per second
--subscribers COUNT only for Raft: readers of the event log
--early-batch N     only for Raft: commands that a leader appends without waiting for earlier ones`;

/** What `--for` runs in turn. Each takes up to about half a minute. */
const allSimulations = [
  '--days 60',
  '--system --minutes 3',
  '--pairs',
  '--minutes 1',
  '--days 30',
  '--remote --minutes 10',
  '--liar',
  '--gossip',
  '--targets --minutes 3',
  '--locks --minutes 0.5',
  '--notify',
  '--liar --remote',
];

/** One seed, with the options of its command. */
interface Run {
  readonly seed: string;
  readonly args: string[];
}

if (isMainThread) await main();
else {
  // Stack traces take 5 % of the time. A seed that is repeated alone has them.
  Error.stackTraceLimit = 0;
  const port = parentPort!;
  port.on('message', ({ seed, args }: Run) => {
    void runSeed(seed, seedOptionsOf(parseOptions(args))).then((result) => port.postMessage(result));
  });
}

async function main(): Promise<void> {
  const args = process.argv.slice(2);
  const values = parseOptions(args);
  if (values.help) return console.log(usage);
  const workers = integer('workers', values.workers, 1);
  if (values.for !== undefined) {
    const duration = parseDuration(values.for);
    if (!duration.ok || duration.ms <= 0)
      exitWithUsageError(`--for must be a duration such as 60m, not "${values.for}"`);
    return runInParallel(randomRuns(performance.now() + duration.ms), workers);
  }
  const options = seedOptionsOf(values);
  const count = integer('seeds', values.seeds, 1);
  console.log(`Simulating ${subjectOf(options)}.`);
  if (count === 1) {
    const result = await runSeed(values.seed, options);
    if (result.failures.length > 0)
      console.log(['What happened, in virtual seconds:', ...result.timeline].join('\n  '));
    return report(result);
  }
  const first = integer('seed', values.seed, 0);
  await runInParallel(
    Array.from({ length: count }, (_, n) => ({ seed: String(first + n), args })).values(),
    workers,
  );
}

function* randomRuns(untilMs: number): Generator<Run> {
  for (let n = 0; performance.now() < untilMs; n++)
    yield { seed: String(randomInt(1e9)), args: allSimulations[n % allSimulations.length]!.split(' ') };
}

function subjectOf({
  days,
  pairs,
  notify,
  locks,
  system,
  liar,
  remote,
  gossip,
  minutes,
}: SeedOptions): string {
  if (days) return `${days} days of two teams`;
  if (pairs) return 'pairs of histories with whole agents and servers';
  const servers = notify ? 'notifications' : locks ? 'keys and locks' : 'Raft';
  const simulated = system || liar || remote ? 'whole agents and servers' : gossip ? 'gossip' : servers;
  return `${simulated} for ${minutes} virtual minutes, with random faults`;
}

function seedOptionsOf(values: ReturnType<typeof parseOptions>): SeedOptions {
  const { gossip, targets, notify, locks, liar, remote, 'early-batch': earlyBatch } = values;
  const system = values.system || targets;
  return {
    gossip,
    notify,
    ...(liar && { liar }),
    ...(remote && { remote }),
    ...(locks && { locks }),
    ...(values.pairs && { pairs: true }),
    ...((values.year || values.days) && { days: positive('days', values.days ?? '365') }),
    ...(targets && { targets }),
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
}

function parseOptions(args: string[]) {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  try {
    return parseArgs({
      args,
      options: {
        help: flag,
        gossip: flag,
        system: flag,
        targets: flag,
        notify: flag,
        pairs: flag,
        year: flag,
        days: text,
        for: text,
        locks: flag,
        liar: flag,
        remote: flag,
        seed: { type: 'string', default: String(Date.now() % 1_000_000) },
        seeds: { type: 'string', default: '1' },
        workers: { type: 'string', default: String(availableParallelism()) },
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

/** Each worker runs one seed at a time. Ends with a command for each seed that has failed. */
async function runInParallel(runs: Iterable<Run> & Iterator<Run>, workers: number): Promise<void> {
  const startedMs = performance.now();
  const failed: string[] = [];
  let count = 0;
  const work = async () => {
    let worker: Worker | null = null;
    for (const run of runs) {
      count += 1;
      worker ??= new Worker(new URL(import.meta.url), { resourceLimits: { maxYoungGenerationSizeMb: 192 } });
      worker.postMessage(run);
      try {
        const [result] = (await once(worker, 'message')) as [SeedResult];
        report(result);
        if (result.failures.length > 0) failed.push(result.repeat);
      } catch (error) {
        // An uncaught error has ended the worker. Of an option that is given twice, the last one counts.
        console.log(`Seed ${run.seed} failed:`, error);
        process.exitCode = 1;
        failed.push(`npm run sim -- ${run.args.join(' ')} --seeds 1 --seed ${run.seed}`);
        worker = null;
      }
    }
    await worker?.terminate();
  };
  await Promise.all(Array.from({ length: workers }, work));
  const seconds = (performance.now() - startedMs) / 1_000;
  console.log(
    `${count - failed.length} of ${count} seeds passed in ${seconds.toFixed(1)} s (${Math.round((3_600 * count) / seconds)} per hour).`,
  );
  if (failed.length > 0) console.log(['Repeat the failures with:', ...failed].join('\n  '));
}

function report({ seed, failures, summary, repeat }: SeedResult): void {
  console.log(`Seed ${seed} ${failures.length === 0 ? 'passed' : 'failed'}: ${summary}`);
  if (failures.length === 0) return;
  for (const failure of failures) console.log(`  Violated rule: ${failure}`);
  console.log(`  Repeat with: ${repeat}`);
  process.exitCode = 1;
}

function faultKinds(text: string): SystemFaultKind[] {
  return text.split(',').flatMap((kind) => {
    if (kind === 'hosts') return hostFaultKinds;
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
