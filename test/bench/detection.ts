/**
 * Measures the time until a failure is detected. One of 32 members is killed (SIGKILL) or paused (SIGSTOP),
 * and the clock stops when the first other member reports it as failed. It compares small processes that only
 * run rollcall's gossip (`gossip- member.ts`) with stock `serf agent`. Both clusters run all the time, and
 * the rounds alternate. A report about another member is a false failure.
 *
 *     npm run build && node dist/test/bench/detection.js [rounds = 9] [members = 32]
 *
 * On two busy CPUs (2026-11-22, Node 20, Serf 0.9.4): after SIGKILL 1,767 ms, Serf 7,737 ms (0.23 times).
 * After SIGSTOP 8,017 ms, Serf 7,531 ms (1.06 times, in two other runs 1.00 and 0.95). No false failures. The
 * result depends on when the member is next probed, so with fewer than nine rounds the ratio may be up to
 * 0.45.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { machineLine, median, ratioLine, spread } from './support/figures.ts';
import { GossipCluster } from './support/gossip-cluster.ts';

const silentAtMost = 1.1;
const killedAtMost = 0.3;
/** Longer than a probe interval, so that the next round starts at a random point of it. */
const restMs = 2_000;
const timeoutMs = 60_000;

const rounds = Number(process.argv[2] ?? 9);
const size = Number(process.argv[3] ?? 32);

/** Time until the first other member reports the last member as failed. */
async function detect(cluster: GossipCluster, signal: 'SIGKILL' | 'SIGSTOP'): Promise<number> {
  const victim = cluster.members.at(-1)!;
  await pause(restMs + Math.random() * 1_000);
  const tookMs = await new Promise<number>((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${victim.name} was not detected as failed`)), timeoutMs);
    const startMs = performance.now();
    victim.signal(signal);
    const unsubscribe = cluster.onEvent(({ kind, subject, atMs }, from) => {
      if (kind !== 'failed' || subject !== victim.name || from === victim) return;
      clearTimeout(timer);
      unsubscribe();
      resolve(atMs - startMs);
    });
  });
  // All members must have the failure before the member returns.
  await pause(restMs);
  if (signal === 'SIGSTOP') victim.signal('SIGCONT');
  else {
    await victim.kill();
    await victim.start(cluster.members[0]!);
  }
  await cluster.converged();
  return tookMs;
}

const clusters: GossipCluster[] = [];
const falseFailures = new Map<string, number>();
try {
  for (const [make, net] of [['rollcall', 41] as const, ['serf', 42] as const]) {
    const cluster = await GossipCluster.start(make, net, size);
    clusters.push(cluster);
    falseFailures.set(make, 0);
    cluster.onEvent(({ kind, subject }) => {
      if (kind !== 'failed' || subject === cluster.members.at(-1)!.name) return;
      falseFailures.set(make, falseFailures.get(make)! + 1);
    });
  }
  console.log(`${size} members each; ${machineLine()}`);
  for (const [signal, atMost] of [
    ['SIGKILL', killedAtMost],
    ['SIGSTOP', silentAtMost],
  ] as const) {
    const times = new Map<string, number[]>(clusters.map(({ make }) => [make, []]));
    for (let round = 0; round < rounds; round++) {
      for (const cluster of clusters) times.get(cluster.make)!.push(await detect(cluster, signal));
    }
    for (const [make, ms] of times) console.log(`${signal}, ${make}: ${spread(ms, 'ms')}`);
    const [ours, serf] = [...times.values()].map(median);
    console.log(ratioLine(`${signal} → detected by the first member`, ours!, serf!, atMost));
  }
  for (const [make, count] of falseFailures) console.log(`false failures, ${make}: ${count}`);
  console.log(machineLine());
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}
