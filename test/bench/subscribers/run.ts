/**
 * Times how a change reaches its subscribers, beside etcd and NATS JetStream. Each system has three servers. They hold
 * 10,000 hosts with one check each, in 1,000 services, and 100 checks a second fail or recover at the leader. The peers
 * store a message as long as the event. CPU time is that of all servers, and latency counts from the start of the
 * write. The systems run in turn, and each figure is the median of the rounds.
 *
 *     npm run bench:subscribers -- [options]
 *
 *     --rows one,all,filtered,old,check   `check` times a failing HTTP check and a blocking query, beside Consul
 *     --ways ndjson,client agent,websocket,client and cursor
 *     --peers etcd,nats                   `etcd`, `nats-server` and `consul` must be in PATH
 *     --checkout PATH                     also measures this built checkout of rollcall
 *     --rounds 3
 *     --seconds 10                        of each run with new changes
 *     --old 100000                        the number of old changes
 */
import { parseArgs } from 'node:util';
import { alternate, printRatio, withClusters } from '../consul/cluster.ts';
import { machineLine, median } from '../support/figures.ts';
import { startEtcd } from './etcd.ts';
import { timeFirstFailures } from './first-failure.ts';
import { type Audience, Driver, type Figures } from './measure.ts';
import { startNats } from './nats.ts';
import { startRollcall } from './rollcall.ts';
import type { System, Way } from './system.ts';

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values } = parseArgs({
  options: {
    rows: text('one,all,filtered,old,check'),
    ways: text('ndjson,client agent,websocket,client and cursor'),
    peers: text('etcd,nats'),
    checkout: text(''),
    rounds: text('3'),
    seconds: text('10'),
    old: text('100000'),
  },
});
const rows = values.rows.split(',');
const ways = values.ways.split(',') as Way[];
const [rounds, seconds, oldCount] = [Number(values.rounds), Number(values.seconds), Number(values.old)];

const audiences: Record<string, Audience & { readonly title: string }> = {
  one: { title: 'one subscriber, at a follower', subscribers: 1, isFiltered: false },
  all: { title: '200 subscribers of every change', subscribers: 200, isFiltered: false },
  filtered: { title: '1,000 subscribers, each of its own service', subscribers: 1_000, isFiltered: true },
};

/** Measures each way to each rollcall, and each peer, and prints the medians with their ratios to the peers'. */
async function compare(
  title: string,
  own: readonly Driver[],
  peers: readonly Driver[],
  measure: (driver: Driver, way: Way) => Promise<Figures>,
): Promise<void> {
  const cases = [
    ...own.flatMap((driver) => ways.map((way) => ({ driver, way, name: `${driver.system.name}, ${way}` }))),
    ...peers.map((driver) => ({ driver, way: 'ndjson' as const, name: driver.system.name })),
  ].map((each) => ({ ...each, runs: [] as Figures[] }));
  for (let round = 0; round < rounds; round++)
    for (const { driver, way, runs } of cases) runs.push(await measure(driver, way));
  const keys = (['cpuMs', 'medianMs', 'p99Ms'] as const).filter((key) => key in cases[0]!.runs[0]!);
  const figuresOf = (runs: readonly Figures[]) => keys.map((key) => median(runs.map((run) => run[key]!)));
  console.log(`\n${title}: CPU time; latency${keys.length > 2 ? '; 99th percentile' : ''}`);
  for (const { driver, name, runs } of cases) {
    const figures = figuresOf(runs);
    const ratios = (peers.includes(driver) ? [] : cases.filter((each) => peers.includes(each.driver))).map(
      (peer) => {
        const theirs = figuresOf(peer.runs);
        return `${figures.map((figure, at) => `${(figure / theirs[at]!).toFixed(2)}×`).join('; ')} ${peer.name}'s`;
      },
    );
    const own = `${figures.map((figure) => Number(figure.toPrecision(3))).join('; ')} ms`;
    console.log(`  ${name.padEnd(30)}${[own, ...ratios].map((cell) => cell.padEnd(32)).join('')}`.trimEnd());
  }
}

async function compareStreams(): Promise<void> {
  const systems: System[] = [];
  const driverOf = async (starting: Promise<System>): Promise<Driver> => {
    systems.push(await starting);
    const driver = new Driver(await starting);
    await driver.warmUp();
    return driver;
  };
  try {
    const own = [await driverOf(startRollcall('rollcall', 17_000, {}))];
    if (values.checkout)
      own.push(await driverOf(startRollcall('checkout', 18_000, { tree: values.checkout })));
    const peers: Driver[] = [];
    if (values.peers.includes('etcd')) peers.push(await driverOf(startEtcd()));
    if (values.peers.includes('nats')) peers.push(await driverOf(startNats()));
    for (const audience of rows.flatMap((row) => audiences[row] ?? []))
      await compare(audience.title, own, peers, (driver, way) => driver.live(audience, way, seconds));
    if (!rows.includes('old')) return;
    for (const driver of [...own, ...peers]) await driver.writeOld(oldCount);
    const title = `one subscriber reads ${oldCount.toLocaleString('en')} old changes`;
    await compare(title, own, peers, (driver, way) => driver.readOld(oldCount, way));
  } finally {
    await Promise.all(systems.map((system) => system.stop()));
  }
}

console.log(machineLine());
if (rows.some((row) => row !== 'check')) await compareStreams();
if (rows.includes('check'))
  await withClusters(
    async (clusters) => {
      const timesMs = await alternate(clusters, rounds, (cluster) => timeFirstFailures(cluster, 20));
      printRatio("from a check's first bad answer to a blocking query", ' ms', timesMs);
    },
    { clients: 1 },
  );
