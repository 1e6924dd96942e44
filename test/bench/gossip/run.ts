/**
 * Real gossip among hundreds of members on loopback, beside the simulator. The members join one after the
 * other. When all know each other, some of them freeze at the same moment: they keep their sockets open, but
 * answer nothing.
 *
 *     npm run bench:gossip -- [rollcall] [simulator] [serf] [--members 400] [--frozen 20] [--joins-per-second 20]
 *                             [--rest-seconds 0] [--processes 2] [--seed S]
 *
 * The named clusters run one after the other, by default `rollcall` and `simulator`. Ratios compare the first
 * with each other one. `rollcall` is the gossip runtime of an agent, with the members spread over
 * `--processes` processes (default: one for each core). `serf` starts a `serf agent` from PATH for each
 * member; 400 of them take minutes on two cores. `--rest-seconds` is the time before the freeze, and `--seed`
 * applies to the simulator.
 *
 * The rows about CPU and event loops show whether the machine was the limit. A member whose timer fires 50 ms
 * late assumes that it is overloaded itself. It raises its health score, probes less often and postpones its
 * timers, so failures are detected later.
 */
import { availableParallelism, cpus } from 'node:os';
import { parseArgs } from 'node:util';
import {
  everyNth,
  measureMassChanges,
  type Plan,
  SimulatedMembers,
  type Times,
} from '../../sim/gossip/mass-changes.ts';
import { machineLine, median } from '../support/figures.ts';
import { type RealMembers, RollcallMembers, SerfMembers } from './real-members.ts';

/** The figures of one cluster by the label of their row. */
type Figures = Map<string, number>;

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    members: { type: 'string', default: '400' },
    frozen: { type: 'string', default: '20' },
    'joins-per-second': { type: 'string', default: '20' },
    'rest-seconds': { type: 'string', default: '0' },
    processes: { type: 'string', default: String(availableParallelism()) },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
  },
});

function refuse(message: string): never {
  console.error(`bench:gossip: ${message}`);
  process.exit(2);
}

function wholeNumber(option: keyof typeof values, min: number, max: number): number {
  const value = Number(values[option]);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  return refuse(`--${option} must be a whole number from ${min} to ${max}`);
}

const members = wholeNumber('members', 3, 5_000);
const processes = wholeNumber('processes', 1, members);
const plan: Plan = {
  members,
  joinsPerSecond: wholeNumber('joins-per-second', 1, 10_000),
  frozen: everyNth(members, wholeNumber('frozen', 1, members - 2)),
  restMs: wholeNumber('rest-seconds', 0, 3_600) * 1_000,
};

function timeFigures(times: Times): Figures {
  return new Map([
    ['first to last join, s', times.joiningMs / 1_000],
    ['last join until 99 % are listed, s', times.nearlyAgreedMs / 1_000],
    ['last join until all agree, s', times.agreedMs / 1_000],
    ['median failure, first member knows, s', median(times.firstKnowsMs) / 1_000],
    ['median failure, all know, s', median(times.allKnowMs) / 1_000],
    ['last failure, first member knows, s', Math.max(...times.firstKnowsMs) / 1_000],
    ['last failure, all know, s', Math.max(...times.allKnowMs) / 1_000],
    ['running members declared failed', times.falselyFailed],
  ]);
}

/** Milliseconds of all cores since the machine started. */
function machineTimes(): { idle: number; all: number } {
  const sum = { idle: 0, all: 0 };
  for (const { times } of cpus()) {
    sum.idle += times.idle;
    sum.all += times.idle + times.user + times.nice + times.sys + times.irq;
  }
  return sum;
}

async function measureReal(cluster: RealMembers): Promise<Figures> {
  const load: Figures = new Map();
  let before = machineTimes();
  const times = await measureMassChanges(cluster, plan, async (phase) => {
    const now = machineTimes();
    load.set(
      `${phase}: CPU load of the machine, %`,
      100 - (100 * (now.idle - before.idle)) / (now.all - before.all),
    );
    before = now;
    const delays = await cluster.delays();
    if (delays.length === 0) return;
    const scores = delays.flatMap(({ healthScores }) => healthScores);
    load.set(`${phase}: event-loop delay, p99, ms`, Math.max(...delays.map(({ p99Ms }) => p99Ms)));
    load.set(`${phase}: event-loop delay, longest, ms`, Math.max(...delays.map(({ maxMs }) => maxMs)));
    load.set(`${phase}: median health score at the end`, median(scores));
  });
  await cluster.stop();
  return new Map([...timeFigures(times), ...load]);
}

const clusters = new Map<string, () => Promise<Figures>>([
  ['rollcall', async () => measureReal(await RollcallMembers.open(plan, processes))],
  ['simulator', async () => timeFigures(await measureMassChanges(new SimulatedMembers(values.seed), plan))],
  ['serf', () => measureReal(new SerfMembers())],
]);
const names = positionals.length > 0 ? positionals : ['rollcall', 'simulator'];
if (!names.every((name) => clusters.has(name))) refuse(`the clusters are ${[...clusters.keys()].join(', ')}`);
// Run the listeners for `exit`, which end the members' processes.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

console.log(`${members} members, ${plan.frozen.length} frozen; seed ${values.seed}; ${machineLine()}`);
const columns: Figures[] = [];
for (const name of names) columns.push(await clusters.get(name)!());

const printRow = (label: string, cells: readonly string[]) =>
  console.log(label.padEnd(44) + cells.map((cell) => cell.padStart(22)).join(''));
const format = (value: number, digits: number) => (Number.isFinite(value) ? value.toFixed(digits) : '');
printRow('', [...names, ...names.slice(1).map((name) => `${names[0]}/${name}`)]);
for (const label of new Set(columns.flatMap((figures) => [...figures.keys()]))) {
  const row = columns.map((figures) => figures.get(label) ?? Number.NaN);
  const digits = label.endsWith(', s') ? 1 : 0;
  const ratios = row.slice(1).map((other) => format(row[0]! / other, 2));
  printRow(label, [...row.map((value) => format(value, digits)), ...ratios]);
}
