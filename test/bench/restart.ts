/**
 * Measures the restart of one of three servers with a large catalog. First, a follower is killed after many
 * writes and started again. It is ready when it responds over HTTP and has applied all entries that were
 * committed at its start. Second, a follower is stopped while many more entries are written, and started
 * again under half of the measured maximum load. This measures how long it needs to catch up, and how much
 * the write rate of clients drops. All limits have their defaults.
 *
 *     npm run build && node test/bench/restart.ts [writes = 200000] [checks = 100000] [entries missed = writes / 2]
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Host } from '../launcher/host.ts';
import { machineLine, median } from './support/figures.ts';
import { until } from './support/program.ts';
import { type LoadResult, runLoad } from './support/raw-client.ts';
import { ServerFleet } from './support/server-fleet.ts';

const readyAtMostMs = 5_000;
const rateAtLeast = 0.8;
const checksOfNode = 100;
const clients = 64;
const sliceMs = 5_000;
const timeoutMs = 600_000;
const output = 'x'.repeat(256);

const writes = Number(process.argv[2] ?? 200_000);
const checks = Number(process.argv[3] ?? 100_000);
const missed = Number(process.argv[4] ?? writes / 2);
const nodes = Math.ceil(checks / checksOfNode);

async function fill(server: Host): Promise<void> {
  for (let node = 0; node < nodes; node++) {
    await server.api('/v1/catalog/register', {
      Node: `external-${node}`,
      Address: '192.0.2.1',
      Checks: Array.from({ length: checksOfNode }, (_, check) => ({
        CheckID: `c${check}`,
        Name: `c${check}`,
        Status: 'passing',
        Output: output,
      })),
    });
  }
}

let serial = 0;

function request(): string {
  const check = `c${serial % checksOfNode}`;
  const body = JSON.stringify({
    Node: `external-${Math.floor(serial / checksOfNode) % nodes}`,
    SkipNodeUpdate: true,
    Check: { CheckID: check, Name: check, Status: 'passing', Output: `${serial} ${output}`.slice(0, 256) },
  });
  serial += 1;
  return `PUT /v1/catalog/register HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

async function slice(leader: Host, perSecondMax?: number): Promise<LoadResult> {
  const pace = perSecondMax === undefined ? {} : { perSecondMax };
  const where = { host: leader.address, port: leader.ports.http };
  const result = await runLoad({ ...where, clients, durationMs: sliceMs, request, ...pace });
  if (result.failures > 0) throw new Error(`${result.failures} writes failed`);
  return result;
}

/** Writes until this many were accepted. Resolves with the write rates over time. */
async function write(leader: Host, count: number): Promise<number[]> {
  const rates: number[] = [];
  for (let done = 0; done < count;) {
    const { answers, perSecond } = await slice(leader);
    done += answers;
    rates.push(perSecond);
  }
  return rates;
}

async function applied(server: Host): Promise<number | undefined> {
  const self = await server.get<{ Stats: { raft?: { applied_index?: string } } }>('/v1/agent/self');
  const index = self?.Stats.raft?.applied_index;
  return index === undefined ? undefined : Number(index);
}

/** Time until it has applied all entries that the leader had at its start. */
async function timeRestart(follower: Host, leader: Host): Promise<number> {
  const committed = await until('the applied index of the leader', () => applied(leader));
  const startMs = performance.now();
  follower.restart();
  await until(
    'the follower is ready',
    async () => ((await applied(follower)) ?? 0) >= committed || undefined,
    timeoutMs,
  );
  return performance.now() - startMs;
}

const seconds = (ms: number) => `${(ms / 1_000).toFixed(1)} s`;
const fleet = await ServerFleet.start(50, 3);
try {
  const leader = await fleet.leader();
  const follower = fleet.servers.find((server) => server !== leader)!;
  await fill(leader);
  const perSecond = median(await write(leader, writes));
  console.log(`${checks} checks, ${writes} writes at ${perSecond.toFixed(0)}/s; ${machineLine()}`);
  await follower.agent!.kill();
  const readyMs = await timeRestart(follower, leader);
  console.log(`ready after restart in ${seconds(readyMs)} (at most ${seconds(readyAtMostMs)})`);

  await pause(sliceMs);
  await follower.agent!.kill();
  const maximum = median(await write(leader, missed));
  const half = maximum / 2;
  const before = median(
    [await slice(leader, half), await slice(leader, half)].map((result) => result.perSecond),
  );
  const catchUp = timeRestart(follower, leader);
  let hasCaughtUp = false;
  void catchUp.then(() => {
    hasCaughtUp = true;
  });
  const during: LoadResult[] = [];
  while (!hasCaughtUp) during.push(await slice(leader, half));
  const after = await slice(leader, half);
  const rate = median(during.map((result) => result.perSecond));
  console.log(
    `${missed} entries missed, ${before.toFixed(0)} writes/s of at most ${maximum.toFixed(0)}: caught up in ${seconds(await catchUp)}`,
  );
  console.log(
    `meanwhile ${rate.toFixed(0)} writes/s, ${(rate / before).toFixed(2)} of before (at least ${rateAtLeast}), slowest p99 ${Math.max(...during.map(({ p99Ms }) => p99Ms)).toFixed(0)} ms; afterwards ${after.perSecond.toFixed(0)}/s`,
  );
  const [committed, reached] = [await applied(leader), await applied(follower)];
  console.log(`the follower is ${committed! - reached!} entries behind the leader; ${machineLine()}`);
} finally {
  await fleet.stop();
}
