/**
 * Measures how fast a user event of 64 bytes reaches all of 32 members. The clock starts when the first
 * member reports the event. It compares processes that only run rollcall's gossip (`gossip-member.ts`) with
 * stock `serf agent`. Both clusters run all the time, and the rounds alternate. It prints the times of the
 * median member and of the last member.
 *
 *     npm run build && node dist/test/bench/user-events.js [rounds = 30] [members = 32]
 *
 * On two CPUs that twenty other processes also used (2026-11-22, Node 20, Serf 0.9.4): median member after
 * 20 ms, Serf 241 ms (0.08 times); last member after 216 ms, Serf 489 ms (0.44 times).
 */
import { setTimeout as pause } from 'node:timers/promises';
import { machineLine, median, ratioLine, spread } from './support/figures.ts';
import { GossipCluster } from './support/gossip-cluster.ts';

const medianAtMost = 0.4;
const lastAtMost = 0.6;
const timeoutMs = 30_000;

const rounds = Number(process.argv[2] ?? 30);
const size = Number(process.argv[3] ?? 32);

/** Times at which the other members received the event, counted from the first one. */
async function spreadEvent(cluster: GossipCluster, name: string, round: number): Promise<number[]> {
  await pause(500 + Math.random() * 1_000);
  const origin = cluster.members[round % size]!;
  const receivedMs = new Map<string, number>();
  await new Promise<void>((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error(`${name} reached ${receivedMs.size} members`)),
      timeoutMs,
    );
    const unsubscribe = cluster.onEvent(({ kind, subject, atMs }, from) => {
      if (kind !== 'event' || subject !== name) return;
      receivedMs.set(from.name, atMs);
      if (receivedMs.size < size) return;
      clearTimeout(timer);
      unsubscribe();
      resolve();
    });
    origin.fireEvent(name).catch(reject);
  });
  const startMs = receivedMs.get(origin.name)!;
  receivedMs.delete(origin.name);
  return [...receivedMs.values()].map((atMs) => atMs - startMs);
}

const clusters: GossipCluster[] = [];
try {
  for (const [make, net] of [['rollcall', 43] as const, ['serf', 44] as const]) {
    clusters.push(await GossipCluster.start(make, net, size));
  }
  console.log(`${size} members each; ${machineLine()}`);
  const medians = new Map<string, number[]>(clusters.map(({ make }) => [make, []]));
  const lasts = new Map<string, number[]>(clusters.map(({ make }) => [make, []]));
  for (let round = 0; round < rounds; round++) {
    for (const cluster of clusters) {
      const timesMs = await spreadEvent(cluster, `event-${round}`, round);
      medians.get(cluster.make)!.push(median(timesMs));
      lasts.get(cluster.make)!.push(Math.max(...timesMs));
    }
  }
  for (const { make } of clusters) {
    console.log(`${make}: median member ${spread(medians.get(make)!, 'ms')}`);
    console.log(`${make}: last member ${spread(lasts.get(make)!, 'ms')}`);
  }
  const [ourMedian, serfMedian] = [...medians.values()].map(median);
  const [ourLast, serfLast] = [...lasts.values()].map(median);
  console.log(ratioLine('a user event reaches the median member', ourMedian!, serfMedian!, medianAtMost));
  console.log(ratioLine('a user event reaches the last member', ourLast!, serfLast!, lastAtMost));
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}
