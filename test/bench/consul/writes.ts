/**
 * Compares `PUT /v1/catalog/register` at the leader with Consul. Each request changes the output of the check
 * of one of 1,000 nodes.
 *
 *     npm run build && node test/bench/consul/writes.ts [rounds = 5] [seconds = 3]
 */
import { runLoad } from '../support/raw-client.ts';
import { alternate, type Cluster, host, printLoad, withClusters } from './cluster.ts';

const [rounds = 5, seconds = 3] = process.argv.slice(2).map(Number);

function request(serial: number): string {
  const body = JSON.stringify({
    Node: `web-${serial % 1_000}`,
    Address: '192.0.2.1',
    Service: { ID: 'web', Service: 'web', Port: 8_080 },
    Check: { CheckID: 'web', Name: 'HTTP', ServiceID: 'web', Status: 'passing', Output: `run ${serial}` },
  });
  return `PUT /v1/catalog/register HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

await withClusters(async (clusters) => {
  for (const clients of [64, 256]) {
    const load = async (cluster: Cluster) =>
      runLoad({ host, port: (await cluster.leader()).port, clients, durationMs: seconds * 1_000, request });
    // The first round is the warm-up.
    await alternate(clusters, 1, load);
    printLoad(`${clients} connections`, await alternate(clusters, rounds, load));
  }
});
