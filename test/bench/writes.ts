/**
 * Compares durable writes per second of three rollcall servers, through `PUT /v1/catalog/register` (a check
 * with an output of 256 bytes), and three etcd servers, through its JSON gateway. All requests go to the
 * leader, and each commit is flushed to disk. The runs alternate. First, 64 clients warm up both for some
 * seconds. It prints medians and ratios; on a shared machine, only ratios are meaningful.
 *
 *     npm run build && node test/bench/writes.ts [rounds = 5] [seconds = 5] [clients = 1,64,256]
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ComparedServers, startEtcd, startRollcall } from './support/compared-servers.ts';
import { machineLine, median } from './support/figures.ts';
import { type LoadResult, runLoad } from './support/raw-client.ts';

/** For each number of clients: the minimum ratio of write rates, and the maximum ratio of p99 latencies. */
const targets = new Map([
  [1, { writes: 1, p99: null }],
  [64, { writes: 1.5, p99: 0.8 }],
  [256, { writes: 1.5, p99: 0.8 }],
]);
const warmUpSeconds = 6;
const output = 'x'.repeat(256);

const rounds = Number(process.argv[2] ?? 5);
const seconds = Number(process.argv[3] ?? 5);
const clientCounts = (process.argv[4] ?? [...targets.keys()].join(',')).split(',').map(Number);

const requestOf: Record<ComparedServers['name'], (serial: number) => string> = {
  rollcall: (serial) =>
    put('/v1/catalog/register', 'PUT', {
      Node: `external-${serial % 1_000}`,
      Address: '192.0.2.1',
      SkipNodeUpdate: true,
      Check: { CheckID: 'c', Name: 'c', Status: 'passing', Output: outputOf(serial) },
    }),
  etcd: (serial) =>
    put('/v3/kv/put', 'POST', {
      key: base64(`external-${serial % 1_000}`),
      value: base64(outputOf(serial)),
    }),
};

function outputOf(serial: number): string {
  return `${serial} ${output}`.slice(0, 256);
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

function put(path: string, method: string, body: unknown): string {
  const text = JSON.stringify(body);
  return `${method} ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${text.length}\r\n\r\n${text}`;
}

async function load(
  { name, httpPort }: ComparedServers,
  clients: number,
  forSeconds: number,
): Promise<LoadResult> {
  const request = requestOf[name];
  const where = { host: '127.0.0.1', port: httpPort };
  const result = await runLoad({ ...where, clients, durationMs: forSeconds * 1_000, request });
  if (result.failures > 0) throw new Error(`${name}: ${result.failures} writes failed`);
  return result;
}

const folder = await mkdtemp(join(tmpdir(), 'rollcall-bench-'));
const compared: ComparedServers[] = [];
try {
  compared.push(await startRollcall(folder), await startEtcd(folder));
  console.log(machineLine());
  for (const servers of compared) await load(servers, 64, warmUpSeconds);
  for (const clients of clientCounts) {
    const results = { rollcall: [] as LoadResult[], etcd: [] as LoadResult[] };
    for (let round = 0; round < rounds; round++) {
      for (const servers of compared) {
        results[servers.name].push(await load(servers, clients, seconds));
      }
    }
    const of = (name: ComparedServers['name'], key: 'perSecond' | 'p50Ms' | 'p99Ms') =>
      median(results[name].map((result) => result[key]));
    for (const { name } of compared) {
      const [rate, p50, p99] = [of(name, 'perSecond'), of(name, 'p50Ms'), of(name, 'p99Ms')];
      console.log(
        `${clients} clients, ${name}: ${rate.toFixed(0)}/s, p50 ${p50.toFixed(2)} ms, p99 ${p99.toFixed(2)} ms`,
      );
    }
    const ratio = (key: 'perSecond' | 'p50Ms' | 'p99Ms') =>
      (of('rollcall', key) / of('etcd', key)).toFixed(2);
    const target = targets.get(clients);
    const atLeast = target === undefined ? '' : ` (at least ${target.writes})`;
    const atMost = target?.p99 == null ? '' : ` (at most ${target.p99})`;
    console.log(
      `${clients} clients, ratio: ${ratio('perSecond')}x the writes${atLeast}, ${ratio('p50Ms')}x the p50, ${ratio('p99Ms')}x the p99${atMost}`,
    );
  }
  console.log(machineLine());
} finally {
  await Promise.all(compared.map((servers) => servers.stop()));
  await rm(folder, { recursive: true, force: true });
}
