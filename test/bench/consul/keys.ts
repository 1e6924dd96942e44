/**
 * Compares the key/value store with Consul: the memory of the servers with 200,000 keys, then writes and
 * reads of them with 64 connections. Values have 100 bytes, and every write changes its value. Each request
 * has another key than the one before, so no two share a call.
 *
 *     npm run build && node dist/test/bench/consul/keys.js [rounds = 3] [seconds = 2] [keys = 200000]
 */
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { nodeFlagsOf } from '../service-flags.ts';
import { cpuMs, median, rssMiB } from '../support/figures.ts';
import { Program, until } from '../support/program.ts';
import { runLoad } from '../support/raw-client.ts';
import { type Agent, alternate, type Cluster, host, printLoad, printRatio, withClusters } from './cluster.ts';
import { getRequest, keyName, loadKeys, putRequest } from './key-requests.ts';

const [rounds = 3, seconds = 2, keyCount = 200_000] = process.argv.slice(2).map(Number);
const valueBytes = 100;

let requests = 0;
/** The step is a prime number, so that the requests are spread over all keys. */
const nextKey = () => keyName((++requests * 7_919) % keyCount);
const write = () => putRequest(nextKey(), String(requests).padEnd(valueBytes, '.'));
const read = () => getRequest(`/v1/kv/${nextKey()}`);

const leader = (cluster: Cluster) => cluster.leader();
const client = async (cluster: Cluster) => cluster.clients[0]!;

async function printMemory(clusters: readonly Cluster[], what: string): Promise<void> {
  await pause(2_000);
  const sizes = clusters.map(({ servers }) => [
    Math.max(...servers.map(({ program }) => rssMiB(program.pid))),
  ]);
  printRatio(`memory of the largest server ${what}`, ' MiB', sizes);
}

async function measure(cluster: Cluster, { port }: Agent, request: () => string) {
  const usedMs = () =>
    [...cluster.servers, ...cluster.clients].reduce((sum, { program }) => sum + cpuMs(program.pid), 0);
  const beforeMs = usedMs();
  const result = await runLoad({ host, port, clients: 64, durationMs: seconds * 1_000, request });
  return { ...result, cpuUs: ((usedMs() - beforeMs) * 1_000) / result.answers };
}

async function printBareReads(): Promise<void> {
  const port = 17_900;
  const script = fileURLToPath(new URL('bare-key-server.js', import.meta.url));
  const program = new Program(process.execPath, [...nodeFlagsOf(false), script, String(port)]);
  await until('the bare server answers', () => fetch(`http://${host}:${port}`));
  const rates: number[] = [];
  while (rates.length <= rounds) {
    rates.push(
      (await runLoad({ host, port, clients: 64, durationMs: seconds * 1_000, request: read })).perSecond,
    );
  }
  await program.stop();
  console.log(`reads at a bare HTTP server of Node.js: ${Math.round(median(rates.slice(1)))}/s`);
}

await withClusters(
  async (clusters) => {
    for (const cluster of clusters) {
      await loadKeys(await cluster.leader(), keyCount, valueBytes);
    }
    await printMemory(clusters, `with ${keyCount} keys`);
    for (const [what, agentOf, request] of [
      ['writes at the leader', leader, write],
      ['writes at a client agent', client, write],
      ['reads at the leader', leader, read],
      ['reads at a client agent', client, read],
    ] as const) {
      const load = async (cluster: Cluster) => measure(cluster, await agentOf(cluster), request);
      // The first round is the warm-up.
      await alternate(clusters, 1, load);
      const results = await alternate(clusters, rounds, load);
      printLoad(what, results);
      const times = results.map((all) => all.map(({ cpuUs }) => cpuUs));
      printRatio(`${what}, CPU time of all agents per request`, ' µs', times);
    }
    await printMemory(clusters, 'after these requests');
    await printBareReads();
  },
  { clients: 1 },
);
