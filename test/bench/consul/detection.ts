/**
 * Time from the failure of a client agent until a blocking query at another one returns it. Both products
 * have three servers and six client agents in network namespaces, with their data on tmpfs, and get each
 * fault at the same time. Needs root, iproute2 and nftables.
 *
 *     npm run build && node dist/test/bench/consul/detection.js [rounds = 5] [killed] [silent] [udp]
 *
 * On two busy CPUs (2026-12-25, Node 20, Consul 1.8.7): killed 1.2 s (0.19 times), UDP blocked 15 s (0.57
 * times), silent 5.7 s (1.03 times in 25 rounds; both took 5 to 8 s, so a few rounds say little).
 * docs/reference/liveness.md says why killed and silent miss their targets.
 */
import { spawnSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster, clients, consul, type HealthCheck, hosts } from '../../network/cluster.ts';
import {
  isInNewNamespaces,
  prepareNamespaces,
  requireNamespaces,
  spawnInNamespaces,
} from '../../network/namespaces.ts';
import { machineLine, median, ratioLine, spread } from '../support/figures.ts';

const cases = [
  { name: 'killed', title: 'agent killed → watcher', atMost: 0.15 },
  { name: 'silent', title: 'silent host → watcher', atMost: 1 },
  { name: 'udp', title: 'dead host with UDP blocked → watcher', atMost: 1 },
] as const;
const [watcher, ...victims] = clients as [string, ...string[]];
const rounds = Number(process.argv[2] ?? 5);
const selected = process.argv.slice(3);

/** Resolves with the time at which the watcher sees the failure. */
async function watch(cluster: Cluster, victim: string): Promise<number> {
  const signal = AbortSignal.timeout(240_000);
  for (let index = '0'; ; ) {
    const response = await cluster.request(watcher, `/v1/health/node/${victim}?index=${index}`, { signal });
    const checks = (await response.json()) as HealthCheck[];
    if (checks.some(({ CheckID, Status }) => CheckID === 'serfHealth' && Status === 'critical'))
      return performance.now();
    index = response.headers.get('X-Consul-Index')!;
  }
}

/** Milliseconds for each cluster. */
async function measure(
  clusters: readonly Cluster[],
  name: (typeof cases)[number]['name'],
  victim: string,
): Promise<number[]> {
  if (name === 'udp')
    for (const { network } of clusters) network.block(hosts, hosts, { match: 'meta l4proto udp' });
  const seen = clusters.map((cluster) => watch(cluster, victim));
  // The fault begins at a random point of the probe interval.
  await pause((name === 'udp' ? 20_000 : 5_000) + Math.random() * 1_000);
  const times = await Promise.all(
    clusters.map(async (cluster, at) => {
      const startMs = performance.now();
      if (name !== 'killed') {
        cluster.network.block(hosts, [victim]);
        cluster.network.block([victim], hosts);
      }
      await cluster.stop(victim, 'SIGKILL');
      return (await seen[at]!) - startMs;
    }),
  );
  for (const cluster of clusters) {
    cluster.network.repair();
    cluster.start(victim);
  }
  for (const cluster of clusters) await cluster.untilHealthy();
  return times;
}

const version = spawnSync(consul, ['version'], { encoding: 'utf8' });
if (version.status !== 0) {
  console.log(`skipped: ${consul} cannot be run; set CONSUL to the path of a Consul binary`);
} else if (isInNewNamespaces()) {
  prepareNamespaces();
  const clusters = (['rollcall', 'consul'] as const).map(
    (product) => new Cluster(product, `/run/logs/${product}`),
  );
  await Promise.all(clusters.map((cluster) => cluster.startAll()));
  for (const { name, title, atMost } of cases) {
    if (selected.length > 0 && !selected.includes(name)) continue;
    const results: number[][] = [];
    for (let round = 0; round < rounds; round++)
      results.push(await measure(clusters, name, victims[round % victims.length]!));
    const [ours = [], peers = []] = clusters.map((_, at) => results.map((times) => times[at]!));
    console.log(ratioLine(title, median(ours), median(peers), atMost));
    console.log(`  rollcall ${spread(ours, 'ms')}, consul ${spread(peers, 'ms')}`);
  }
  console.log(`${version.stdout.split('\n')[0]}, ${machineLine()}`);
  process.exit(0);
} else {
  requireNamespaces();
  const child = spawnInNamespaces(process.argv.slice(1));
  child.stdout.pipe(process.stdout);
  child.stderr.pipe(process.stderr);
  child.once('close', (status) => {
    process.exitCode = status ?? 1;
  });
}
