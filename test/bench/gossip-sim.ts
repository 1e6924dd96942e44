/**
 * Measurements that need a simulator: thousands of members with the real gossip core, in virtual time. The
 * seed is printed first. The same seed gives the same results, except for `speed`.
 *
 *     npm run build
 *     node dist/test/bench/gossip-sim.js spread     [--seed S] [--members 5000] [--rounds 1] [--after-ms 0]
 *     node dist/test/bench/gossip-sim.js load       [--seed S]
 *     node dist/test/bench/gossip-sim.js sizing     [--seed S] [--members 1000]
 *     node dist/test/bench/gossip-sim.js speed      [--seed S] [--members 1000]
 *     node dist/test/bench/gossip-sim.js lifeguard  [--seed S] [--block messages] [--open-ms 250] [--all]
 *
 * `spread`: a user event is sent while 25 % of all datagrams are lost and 10 % of the members are
 * disconnected for `--after-ms`. `sizing`: a row of the table in docs/reference/sizing.md.
 * `load`: traffic of an idle cluster of 100, 1,000 and 5,000 members. `speed`: one virtual minute.
 * `lifeguard`: see `test/sim/gossip/lifeguard.ts`; `--all` measures all configurations in smaller steps and
 * takes an hour. 5,000 members need 2 GiB of memory, and in `load` 8 GiB while they behave like stock agents,
 * which takes 15 minutes.
 *
 * Seed 11 (2026-11-22): `spread` reaches 4,500 of 4,500 members, half of them after 0.5 s, the last after
 * 1.1 s. `load`: 212.8, 214.8 and 216.6 bytes per second and member, plus 1.6, 1.4 and 1.4 for push/pull.
 * `lifeguard`: 74,412 false failures with plain SWIM, 3,604 with Lifeguard, none with rollcall; seed 29:
 * 72,357, 3,657 and 1.
 */
import { parseArgs } from 'node:util';
import { GossipCluster } from '../sim/gossip/cluster.ts';
import { measureDissemination } from '../sim/gossip/dissemination.ts';
import { quietLoad } from '../sim/gossip/idle-traffic.ts';
import { type Detector, detectors, type FalsePositives, runLifeguard } from '../sim/gossip/lifeguard.ts';
import { sizingRow } from '../sim/gossip/sizing.ts';
import { machineLine } from './support/figures.ts';

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    members: { type: 'string' },
    rounds: { type: 'string', default: '1' },
    'after-ms': { type: 'string', default: '0' },
    block: { type: 'string', default: 'messages' },
    'open-ms': { type: 'string', default: '250' },
    all: { type: 'boolean', default: false },
  },
});
const { seed } = values;

function spread(): void {
  const members = Number(values.members ?? 5_000);
  const firedAfterMs = Number(values['after-ms']);
  let living = 0;
  let reached = 0;
  for (let round = 0; round < Number(values.rounds); round++) {
    const result = measureDissemination({
      seed: `${seed}/${round}`,
      members,
      lossShare: 0.25,
      deadShare: 0.1,
      firedAfterMs,
      withinMs: 4_000,
    });
    living += result.living;
    reached += result.reached;
    console.log(
      `${result.reached} of ${result.living} have it: half after ${seconds(result.halfMs)}, the last after ${seconds(result.lastMs)}`,
    );
  }
  console.log(`${percent(reached / living, 3)} within 4 s (at least 99.99 %)`);
}

function load(): void {
  const forMs = 60_000;
  const rows = [100, 1_000, 5_000].map((members) => {
    const ours = quietLoad({ seed, members, rollcall: true, forMs });
    // Simulating 5,000 members is slow, and half a minute is enough for an average.
    const stock = quietLoad({ seed, members, rollcall: false, forMs: forMs / 2 });
    console.log(
      `${members} members: probes, acks and gossip ${ours.datagrams.toFixed(1)} B/s and node; ` +
        `push/pull ${ours.streams.toFixed(1)} between rollcall members, ${stock.streams.toFixed(1)} between stock agents`,
    );
    return ours;
  });
  const [small, , large] = rows;
  const grown = large!.datagrams / small!.datagrams - 1;
  console.log(`5,000 members compared to 100: ${percent(grown, 1)} (at most 15 % either way)`);
  const total = ({ datagrams, streams }: typeof large & {}) => datagrams + streams;
  console.log(`with push/pull between rollcall members: ${percent(total(large!) / total(small!) - 1, 1)}`);
}

function sizing(): void {
  console.log(sizingRow(seed, Number(values.members ?? 1_000)));
}

function speed(): void {
  const members = Number(values.members ?? 1_000);
  const cluster = new GossipCluster({ seed });
  cluster.startKnowingEachOther(members);
  const cpuBefore = process.cpuUsage();
  const startMs = performance.now();
  cluster.runFor(60_000);
  const tookMs = performance.now() - startMs;
  const { system, user } = process.cpuUsage(cpuBefore);
  console.log(`one minute with ${members} members: ${seconds(tookMs)} (at most 30 s); ${machineLine()}`);
  console.log(`CPU time ${seconds((user + system) / 1_000)}, trace ${cluster.network.traceHash}`);
}

function lifeguard(): void {
  const { all } = values;
  const block = values.block === 'process' ? 'process' : 'messages';
  const counts = all ? [1, 2, 4, 8, 16, 24, 32] : [1, 8, 32];
  const durations = all ? [500, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000] : [500, 2_000, 8_000, 32_000];
  const configurations = (all ? Object.keys(detectors) : ['swim', 'lifeguard', 'ours']) as Detector[];
  const totals = new Map<Detector, FalsePositives>();
  console.log(
    `128 members; blocked: ${block}; open for ${values['open-ms']} ms between two blocks; FP (FP−)`,
  );
  for (const detector of configurations) {
    console.log([detector, ...durations.map(seconds)].map((cell) => cell.padStart(16)).join(''));
    const sum = { anywhere: 0, atHealthy: 0 };
    for (const blocked of counts) {
      const cells = durations.map((blockedForMs) => {
        const wrong = runLifeguard({
          seed: `${seed}/${blocked}/${blockedForMs}`,
          detector,
          members: 128,
          block,
          blocked,
          blockedForMs,
          openForMs: Number(values['open-ms']),
          lastsMs: 120_000,
        });
        sum.anywhere += wrong.anywhere;
        sum.atHealthy += wrong.atHealthy;
        return `${wrong.anywhere} (${wrong.atHealthy})`;
      });
      console.log([`${blocked} blocked`, ...cells].map((cell) => cell.padStart(16)).join(''));
    }
    totals.set(detector, sum);
  }
  const plain = totals.get('swim')!;
  console.log(['', 'FP', 'FP−', 'FP, % of SWIM', 'FP−, % of SWIM'].map((cell) => cell.padStart(18)).join(''));
  for (const [detector, { anywhere, atHealthy }] of totals) {
    const shares = [percent(anywhere / plain.anywhere, 2), percent(atHealthy / plain.atHealthy, 2)];
    console.log(
      [detector, String(anywhere), String(atHealthy), ...shares].map((cell) => cell.padStart(18)).join(''),
    );
  }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

function percent(share: number, digits: number): string {
  return `${(share * 100).toFixed(digits)} %`;
}

const figures: Readonly<Record<string, () => void>> = { spread, load, sizing, speed, lifeguard };
const figure = figures[positionals[0] ?? ''];
if (figure === undefined) {
  console.error(`gossip-sim: one of ${Object.keys(figures).join(', ')}`);
  process.exit(2);
}
console.log(`seed ${seed}`);
figure();
