/**
 * Compares how many reads of `/v1/health/service/NAME` the leader of three servers answers, with 1,000 hosts.
 *
 *     npm run build && node test/bench/consul/reads.ts [rounds = 5] [seconds = 3] [clients = 1,64] [services = 100]
 */
import { cpuMs } from '../support/figures.ts';
import { runLoad } from '../support/raw-client.ts';
import { alternate, type Cluster, host, printLoad, printRatio, put, withClusters } from './cluster.ts';

const [rounds, seconds] = [Number(process.argv[2] ?? 5), Number(process.argv[3] ?? 3)];
const clientCounts = (process.argv[4] ?? '1,64').split(',').map(Number);
const services = Number(process.argv[5] ?? 100);

async function read(cluster: Cluster, clients: number) {
  const { port, program } = await cluster.leader();
  const request = (serial: number): string =>
    `GET /v1/health/service/service-${serial % services} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
  const beforeMs = cpuMs(program.pid);
  const result = await runLoad({ host, port, clients, durationMs: seconds * 1_000, request });
  return { ...result, cpuMs: (cpuMs(program.pid) - beforeMs) / result.answers };
}

await withClusters(
  async (clusters) => {
    for (const cluster of clusters) {
      const leader = await cluster.leader();
      for (let number = 0; number < 1_000; number++) {
        const Service = `service-${number % services}`;
        const Check = { CheckID: 'http', Name: 'http', ServiceID: Service, Status: 'passing' };
        await put(leader, '/v1/catalog/register', {
          Node: `host-${number}`,
          Address: host,
          Service: { Service },
          Check,
        });
      }
      await read(cluster, 64);
    }
    for (const clients of clientCounts) {
      const results = await alternate(clusters, rounds, (cluster) => read(cluster, clients));
      printLoad(`${clients} clients`, results);
      printRatio(
        `${clients} clients, CPU time`,
        ' ms',
        results.map((runs) => runs.map((run) => run.cpuMs)),
      );
    }
  },
  { clients: 1 },
);
