/**
 * Measures notifications with three real servers and three webhooks.
 *
 * 1. Latency: how much later a webhook gets its request than an SSE subscriber of the leader gets the event.
 * 2. Load: 10,000 events in a minute. One receiver refuses every second request, and one is down for the
 *    first half of the time. With `--kill`, the leader is killed at 45 s. The outage guard is off, since it
 *    would combine the failures.
 *
 *     npm run build && node dist/test/bench/notifications.js [--kill]
 *
 * Exits with 1 if a notification is missing, out of order, or repeated without a kill.
 */
import { EventEmitter, once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'undici';
import { CountingWebhook } from '../e2e/counting-webhook.ts';
import { machineLine, median, quantile, ratioLine, rssMiB } from './support/figures.ts';
import { until } from './support/program.ts';
import { type FleetAgent, ServerFleet } from './support/server-fleet.ts';

const kills = process.argv.includes('--kill');
const names = ['healthy', 'flaky', 'down'];
const samples = 200;
const latencyMsMax = 20;
/** Each fails and recovers. */
const checks = 5_000;
const loadMs = 60_000;
const timeoutMs = 900_000;

const webhook = new CountingWebhook();

async function set(server: FleetAgent, number: number, Status: string): Promise<void> {
  const Check = { CheckID: `check-${number}`, Name: 'ping', Status, Definition: { StartPeriodMs: 0 } };
  const body = { Node: `host-${number % 500}`, Address: '127.0.0.9', Check };
  const write = () =>
    server.put('/v1/catalog/register', body).then(
      () => true,
      () => undefined,
    );
  await until('a write is accepted', write, timeoutMs);
}

async function measureLatency(leader: FleetAgent): Promise<void> {
  const arrivals = new EventEmitter();
  const { body } = await request(`${leader.url}/v1/events/stream`, {
    headers: { accept: 'text/event-stream' },
  });
  const lines = createInterface(body).on('line', (line) => {
    if (line.startsWith('data:'))
      arrivals.emit(`event ${JSON.parse(line.slice(5)).Check}`, performance.now());
  });
  webhook.onAccepted = ({ Receiver, Alerts }) =>
    void arrivals.emit(`${Receiver} ${Alerts[0]!.Check}`, performance.now());
  const delaysMs: number[] = [];
  for (let sample = 0; sample < samples; sample++) {
    const number = checks + (sample >> 1);
    const signal = AbortSignal.timeout(30_000);
    const arrived = Promise.all(
      ['event', ...names].map((name) => once(arrivals, `${name} check-${number}`, { signal })),
    );
    await set(leader, number, sample % 2 === 0 ? 'critical' : 'passing');
    const [eventMs, ...requestsMs] = (await arrived).flat() as number[];
    delaysMs.push(...requestsMs.map((ms) => ms - eventMs!));
    await pause(50);
  }
  lines.close();
  body.on('error', () => {}).destroy();
  const [p50, p99] = [0.5, 0.99].map((part) => quantile(delaysMs, part).toFixed(1));
  console.log(`SSE event → webhook request: p50 ${p50} ms, p99 ${p99} ms (${delaysMs.length})`);
  console.log(ratioLine(`compared to ${latencyMsMax} ms`, median(delaysMs), latencyMsMax, 1));
}

async function measureLoad(fleet: ServerFleet, leader: FleetAgent): Promise<void> {
  const follower = fleet.servers.find((server) => server !== leader)!;
  const startMs = performance.now();
  const sinceStartMs = () => performance.now() - startMs;
  const lastMs = new Map<string, number>();
  let flakyRequests = 0;
  webhook.accepted.clear();
  webhook.accepts = ({ Receiver }) =>
    Receiver === 'flaky' ? flakyRequests++ % 2 === 0 : Receiver !== 'down' || sinceStartMs() > loadMs / 2;
  webhook.onAccepted = ({ Receiver }) => void lastMs.set(Receiver, sinceStartMs());
  const writes: Promise<void>[] = [];
  const memory: number[] = [];
  for (let number = 0; number < checks; number++) {
    await pause(Math.max(0, (number * loadMs) / checks - sinceStartMs()));
    writes.push(set(follower, number, 'critical').then(() => set(follower, number, 'passing')));
    if (number % 500 === 0) memory.push(Math.round(Math.max(...fleet.servers.map(({ pid }) => rssMiB(pid)))));
    if (kills && number === checks * 0.75) await leader.kill().then(() => leader.restart());
  }
  await Promise.all(writes);
  console.log(`${2 * checks} events in ${(sinceStartMs() / 1_000).toFixed(1)} s`);
  console.log(`largest server, every 6 s: ${memory.join(', ')} MiB`);
  await until('no notification waits', () => isIdle(follower), timeoutMs);
  for (const name of names) report(name, lastMs.get(name) ?? 0);
}

async function isIdle(server: FleetAgent): Promise<true | undefined> {
  await pause(1_000);
  const status = await server.get<{
    Configured: boolean;
    Lag: number;
    Receivers: Array<{ Waiting: number }>;
  }>('/v1/notify/status');
  return (
    (status?.Configured && status.Lag === 0 && status.Receivers.every(({ Waiting }) => Waiting === 0)) ||
    undefined
  );
}

function report(name: string, lastMs: number): void {
  const complete = [...webhook.histories(name).values()].filter(
    (kinds) => kinds === 'firing resolved',
  ).length;
  const repeated = webhook.repeated.filter(({ Receiver }) => Receiver === name).length;
  console.log(
    `${name}: ${2 * complete} of ${2 * checks} in order, ${repeated} repeated with the same key, the last after ${(lastMs / 1_000).toFixed(1)} s`,
  );
  if (complete < checks || (repeated > 0 && !kills)) process.exitCode = 1;
}

const url = await webhook.start();
const folder = await mkdtemp(join(tmpdir(), 'rollcall-bench-'));
const config = join(folder, 'notify.json');
const notify = {
  receivers: names.map((name) => ({ name, type: 'webhook', url })),
  routes: [{ receiver: names, match: { node: 'host-*' }, delay: '0s' }],
  outage: { min: 100_000 },
};
await writeFile(config, JSON.stringify({ notify }));
const fleet = await ServerFleet.start(114, 3, ['--config', config]);
try {
  console.log(machineLine());
  const leader = await fleet.leader();
  await until('notifications have started', () => isIdle(leader), timeoutMs);
  await measureLatency(leader);
  await measureLoad(fleet, leader);
  console.log(machineLine());
} finally {
  await fleet.stop();
  webhook.stop();
  await rm(folder, { recursive: true });
}
