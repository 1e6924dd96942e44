/**
 * Compares with Consul what a client agent without checks costs: CPU time from its start until it is in the
 * catalog, including its child processes, and then memory (VmRSS) and CPU time while it is idle.
 *
 *     npm run build && node test/bench/consul/idle.ts [additional client agents = 3] [seconds = 60]
 */
import { setTimeout as pause } from 'node:timers/promises';
import { childrenCpuMs, cpuMs, rssMiB } from '../support/figures.ts';
import { type Cluster, printRatio, withClusters } from './cluster.ts';

const [agents = 3, seconds = 60] = process.argv.slice(2).map(Number);

async function measure(cluster: Cluster) {
  const startMs: number[] = [];
  while (startMs.length < agents) {
    const { pid } = (await cluster.addClient()).program;
    startMs.push(cpuMs(pid) + childrenCpuMs(pid));
  }
  const pids = cluster.clients.map(({ program }) => program.pid);
  // Gossip about the joins ends, and the garbage of the start is collected.
  await pause(30_000);
  const beforeMs = pids.map((pid) => cpuMs(pid));
  await pause(seconds * 1_000);
  const percents = pids.map((pid, at) => (cpuMs(pid) - beforeMs[at]!) / (seconds * 10));
  return { startMs, percents, memory: pids.map((pid) => rssMiB(pid)) };
}

await withClusters(async (clusters) => {
  const results: Array<Awaited<ReturnType<typeof measure>>> = [];
  // One after the other: two clusters of a hundred agents would overload a small machine.
  for (const cluster of clusters) {
    results.push(await measure(cluster));
    await cluster.stop();
  }
  const column = (key: 'startMs' | 'percents' | 'memory') => results.map((result) => result[key]);
  printRatio('CPU time until joined', ' ms', column('startMs'));
  printRatio('idle CPU time', ' %', column('percents'));
  printRatio('idle memory', ' MiB', column('memory'));
});
