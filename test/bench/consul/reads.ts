/**
 * Compares reads and blocking queries with Consul. The service has ten instances. It measures
 * `health/service/NAME?passing` at the leader, the same with `stale` at a client agent, and how long it takes
 * until many blocking queries have responded to one change. The first seconds of load, after the given idle
 * time, have their own line.
 *
 *     npm run build && node dist/test/bench/consul/reads.js [rounds = 5] [seconds = 3] [held queries = 1000] [idle seconds = 0]
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../support/program.ts';
import { runLoad } from '../support/raw-client.ts';
import {
  type Agent,
  alternate,
  type Cluster,
  host,
  printLoad,
  printRatio,
  put,
  withClusters,
} from './cluster.ts';

const [rounds = 5, seconds = 3, heldCount = 1_000, idleSeconds = 0] = process.argv.slice(2).map(Number);
const path = '/v1/health/service/web';

function register(leader: Agent, number: number, output: string): Promise<void> {
  return put(leader, '/v1/catalog/register', {
    Node: `web-${number}`,
    Address: `192.0.2.${number}`,
    Service: { ID: 'web', Service: 'web', Port: 8_080, Tags: ['v1', 'eu'], Meta: { version: '4.1' } },
    Check: { CheckID: 'web', Name: 'HTTP', ServiceID: 'web', Status: 'passing', Output: output },
  });
}

function get(target: string): string {
  return `GET ${target} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
}

/** Milliseconds from a change until the last blocking query has responded. */
async function wake(leader: Agent, { port }: Agent): Promise<number> {
  const first = await fetch(`http://${host}:${port}${path}`);
  await first.arrayBuffer();
  const index = first.headers.get('x-consul-index');
  let [answered, lastMs] = [0, 0];
  const sockets: Socket[] = [];
  while (sockets.length < heldCount) {
    const socket = connect({ host, port, noDelay: true });
    sockets.push(socket);
    await once(socket, 'connect');
    socket.write(get(`${path}?index=${index}&wait=120s`));
    socket.once('data', (chunk) => {
      if (chunk.toString('latin1', 9, 12) === '200') answered++;
      lastMs = performance.now();
    });
  }
  await pause(1_000 + heldCount / 2);
  if (lastMs > 0) throw new Error(`port ${port}: queries responded before the change`);
  const startMs = performance.now();
  await register(leader, 0, `after ${index}`);
  await until('all queries have responded', async () => (answered === heldCount ? true : undefined));
  for (const socket of sockets) socket.resetAndDestroy();
  return lastMs - startMs;
}

await withClusters(async (clusters) => {
  for (const cluster of clusters) {
    for (let number = 0; number < 10; number++) await register(await cluster.leader(), number, '200 OK');
  }
  await pause(1_000 + idleSeconds * 1_000);
  const places = [
    ['leader', '?passing', (cluster: Cluster) => cluster.leader()],
    ['client agent', '?passing&stale', async (cluster: Cluster) => cluster.clients[0]!],
  ] as const;
  for (const [place, query, agentOf] of places) {
    const load = async (cluster: Cluster) => {
      const { port } = await agentOf(cluster);
      return runLoad({
        host,
        port,
        clients: 64,
        durationMs: seconds * 1_000,
        request: () => get(path + query),
      });
    };
    printLoad(`${place}, ${query}, first seconds`, await alternate(clusters, 1, load));
    printLoad(`${place}, ${query}`, await alternate(clusters, rounds, load));
  }
  for (const [place, , agentOf] of places) {
    const timesMs = await alternate(clusters, rounds, async (each) =>
      wake(await each.leader(), await agentOf(each)),
    );
    printRatio(`${place}, last of ${heldCount} blocking queries`, ' ms', timesMs);
  }
});
