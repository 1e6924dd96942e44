/**
 * Health while the key/value store is full and busy, without Consul. During each load, a check of a client
 * agent fails and recovers again and again, and a subscriber at the same agent gets the events. A lock is
 * acquired and released there as well.
 *
 *     npm run build && node dist/test/bench/consul/key-load.js [writes | large | small] [connections = 64] [seconds = 10]
 *
 *     writes   values of 512 KiB are written to the client agent, a follower and the leader
 *     large    a store full of such values is read, saved, deleted, restored, and fetched by a follower
 *     small    the same for a store full of values of 16 bytes
 */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { kvBytesMax, storeBytesDefault } from '../../../proto/schema/kv.ts';
import { longestBlock } from '../large-catalog/rows.ts';
import { machineLine, median, quantile } from '../support/figures.ts';
import { temporaryFolder, until } from '../support/program.ts';
import { type Agent, Cluster, host, put } from './cluster.ts';
import type { KeyLoad } from './key-load-worker.ts';
import { keyName, termOf } from './key-requests.ts';

const [scenario = 'writes', connections = '64', seconds = '10'] = process.argv.slice(2);
const durationMs = Number(seconds) * 1_000;
const largeKeys = Math.floor((0.98 * storeBytesDefault) / kvBytesMax);
const smallKeys = Math.floor((0.98 * storeBytesDefault) / (200 + keyName(999_999).length + 16));

const folder = temporaryFolder();
process.env.BENCH_FOLDER = folder;
const nodeFlags = ['--import', new URL('../large-catalog/preload.js', import.meta.url).href];
const cluster = new Cluster('rollcall', folder, 17_000, { clients: 1, nodeFlags });
await cluster.start();
const client = cluster.clients[0]!;
const leader = await cluster.leader();
const follower = cluster.servers.find((server) => server !== leader)!;
const urlOf = ({ port }: Agent, path: string) => `http://${host}:${port}${path}`;

await put(client, '/v1/agent/check/register', { ID: 'web', Name: 'web', TTL: '1h', Status: 'passing' });
const created = await fetch(urlOf(client, '/v1/session/create'), { method: 'PUT' });
const { ID: session } = (await created.json()) as { ID: string };

const headers = { Accept: 'application/x-ndjson' };
const [stream] = await once(
  get(urlOf(client, '/v1/events/stream?kind=check.changed'), { headers }),
  'response',
);
const lines = createInterface({ input: stream as IncomingMessage });
let changes = 0;

async function changeCheck(): Promise<void> {
  const note = `change-${++changes}.`;
  const seen = Promise.race([
    new Promise<void>((resolve) => {
      const onLine = (line: string) => line.includes(note) && resolve(void lines.off('line', onLine));
      lines.on('line', onLine);
    }),
    // A restore replaces the check, so its event can be missing.
    pause(10_000, undefined, { ref: false }),
  ]);
  await put(client, `/v1/agent/check/${changes % 2 === 1 ? 'fail' : 'pass'}/web?note=${note}`, {});
  await seen;
}

async function lock(): Promise<void> {
  for (const verb of ['acquire', 'release']) await put(client, `/v1/kv/lock?${verb}=${session}`, {});
}

/** Repeats the action until the signal aborts. Returns the times as text. */
async function timesOf(action: () => Promise<void>, signal: AbortSignal): Promise<string> {
  const timesMs: number[] = [];
  let failures = 0;
  while (!signal.aborted) {
    const startMs = performance.now();
    await action().catch(() => failures++);
    timesMs.push(performance.now() - startMs);
    await pause(100);
  }
  const [middle, longest] = [median(timesMs), quantile(timesMs, 1)].map(Math.round);
  return `median ${middle} ms, at most ${longest} ms (${timesMs.length} times, ${failures} failed)`;
}

async function run(...load: KeyLoad): Promise<string> {
  const worker = new Worker(new URL('key-load-worker.js', import.meta.url), { workerData: load });
  const [statuses] = await once(worker, 'message');
  return `responses ${JSON.stringify(statuses)}`;
}

function peakMiB({ program }: Agent): number {
  if (!existsSync(`/proc/${program.pid}`)) return 0;
  return Math.round(
    Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${program.pid}/status`, 'utf8'))![1]) / 1024,
  );
}

async function measure(what: string, load: () => Promise<string>, servers = cluster.servers): Promise<void> {
  const termBefore = await termOf(leader);
  for (const { program } of servers) program.signal('SIGUSR2');
  const end = new AbortController();
  const times = [timesOf(changeCheck, end.signal), timesOf(lock, end.signal)];
  const startMs = performance.now();
  const result = await load().finally(() => end.abort());
  const tookSeconds = ((performance.now() - startMs) / 1_000).toFixed(1);
  const [events, locks] = await Promise.all(times);
  const blocks = await Promise.all(servers.map(longestBlock));
  const longest = (key: 'wallMs' | 'cpuMs') => Math.round(Math.max(...blocks.map((block) => block[key])));
  console.log(`${what}: ${tookSeconds} s, ${result}, ${(await termOf(leader)) - termBefore} elections
  check → subscriber: ${events}
  acquire and release: ${locks}
  longest block of a server: ${longest('wallMs')} ms, ${longest('cpuMs')} ms of CPU time
  highest memory so far: servers ${cluster.servers.map(peakMiB).join(', ')} MiB, client agent ${peakMiB(client)} MiB`);
}

/** Waits until a restarted server has all keys. */
async function catchUp(server: Agent): Promise<string> {
  cluster.restart(server);
  await put(leader, `/v1/kv/restarted-${server.program.pid}`, {});
  const url = urlOf(server, `/v1/kv/restarted-${server.program.pid}?stale`);
  await until('the server has all keys', async () => (await fetch(url)).ok || undefined, 120_000);
  return 'it has all keys';
}

console.log(machineLine());
await measure(
  'filling the store',
  scenario === 'small'
    ? () => run('fillSmall', leader.port, smallKeys, 16)
    : () => run('fillLarge', leader.port, largeKeys),
);
if (scenario === 'writes') {
  for (const [place, { port }] of Object.entries({
    'the client agent': client,
    'a follower': follower,
    'the leader': leader,
  })) {
    await measure(`writes to ${place}`, () =>
      run('writeLarge', port, largeKeys, Number(connections), durationMs),
    );
  }
  await measure('reads of one value at the client agent', () =>
    run('request', client.port, 'GET', '/v1/kv/large/1', Number(connections), durationMs),
  );
} else {
  const file = join(folder, 'saved.snap');
  await measure('4 reads of all keys', () => run('request', client.port, 'GET', '/v1/kv/?recurse', 4, 0));
  await measure('snapshot save', () => run('save', client.port, file));
  await measure('deleting all keys', () => run('request', client.port, 'DELETE', '/v1/kv/?recurse', 1, 0));
  await follower.program.stop();
  const running = cluster.servers.filter((server) => server !== follower);
  await measure('snapshot restore', () => run('restore', client.port, file), running);
  await measure('a follower restarts and fetches a snapshot', () => catchUp(follower), running);
}
lines.close();
(stream as IncomingMessage).destroy();
await cluster.stop();
process.exit(0);
