/**
 * Measures how long a cluster of three servers accepts no writes after its leader was killed (SIGKILL), with
 * default timing. After the kill, the other two get a write every 25 ms until one is accepted. Then the
 * killed server is started again. Consul runs in turn, with `raft_multiplier` 1, its fastest setting. The
 * target is a ratio of at most 0.2.
 *
 *     npm run build && node dist/test/bench/failover.js [kills = 20]
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Agent, alternate, host, printRatio, put, withClusters } from './consul/cluster.ts';
import { spread } from './support/figures.ts';
import { until } from './support/program.ts';

const requestIntervalMs = 25;
const timeoutMs = 30_000;

const kills = Number(process.argv[2] ?? 20);

/** Resolves with the time of the first accepted write. */
function nextWrite(servers: readonly Agent[]): Promise<number> {
  return new Promise((resolve, reject) => {
    let requests = 0;
    const stopTimers = () => {
      clearInterval(interval);
      clearTimeout(timer);
    };
    const timer = setTimeout(() => {
      stopTimers();
      reject(new Error('no write was accepted'));
    }, timeoutMs);
    const interval = setInterval(() => {
      const server = servers[requests++ % servers.length]!;
      const row = { Node: 'external', Address: '192.0.2.1', NodeMeta: { request: `${performance.now()}` } };
      put(server, '/v1/catalog/register', row).then(
        () => {
          stopTimers();
          resolve(performance.now());
        },
        () => {},
      );
    }, requestIntervalMs);
  });
}

await withClusters(async (clusters) => {
  const timesMs = await alternate(clusters, kills, async (cluster) => {
    await until(`${cluster.name} can lose a server`, async () => {
      const response = await fetch(
        `http://${host}:${(await cluster.leader()).port}/v1/operator/autopilot/health`,
      );
      return ((await response.json()) as { FailureTolerance: number }).FailureTolerance > 0 || undefined;
    });
    // Kills at a random time between two heartbeats.
    await pause(2_000 + Math.random() * 1_000);
    const leader = await cluster.leader();
    const startMs = performance.now();
    await leader.program.stop();
    const writtenMs = await nextWrite(cluster.servers.filter((server) => server !== leader));
    cluster.restart(leader);
    await nextWrite([leader]);
    return writtenMs - startMs;
  });
  for (const [at, { name }] of clusters.entries()) console.log(`${name}: ${spread(timesMs[at]!, 'ms')}`);
  printRatio('leader SIGKILL → next accepted write', ' ms', timesMs);
});
