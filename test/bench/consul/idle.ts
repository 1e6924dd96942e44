/**
 * Compares with Consul what a client agent without checks costs: CPU time from its start until it is in the catalog, including its child
 * processes, and then memory (VmRSS) and CPU time while it is idle.
 *
 *     npm run build && node dist/test/bench/consul/idle.js [additional client agents = 3] [seconds = 60]
 */
import { setTimeout as pause } from 'node:timers/promises';
import { childrenCpuMs, cpuMs, rssMiB } from '../support/figures.ts';
import { alternate, printRatio, withClusters } from './cluster.ts';

const [agents = 3, seconds = 60] = process.argv.slice(2).map(Number);

await withClusters(async (clusters) => {
  const startMs = await alternate(clusters, agents, async (cluster) => {
    const { pid } = (await cluster.addClient()).program;
    return cpuMs(pid) + childrenCpuMs(pid);
  });
  printRatio('CPU time until joined', ' ms', startMs);
  const ofClients = (read: (pid: number) => number) =>
    clusters.map(({ clients }) => clients.map(({ program }) => read(program.pid)));
  // Gossip about the joins ends, and the garbage of the start is collected.
  await pause(30_000);
  const beforeMs = ofClients(cpuMs);
  await pause(seconds * 1_000);
  const percents = ofClients(cpuMs).map((times, cluster) =>
    times.map((ms, agent) => (ms - beforeMs[cluster]![agent]!) / (seconds * 10)),
  );
  printRatio('idle CPU time', ' %', percents);
  printRatio('idle memory', ' MiB', ofClients(rssMiB));
});
