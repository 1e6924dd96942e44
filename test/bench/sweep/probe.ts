/**
 * Loaded into the server with `--import`. On the socket `$BENCH_PROBE`, `/begin` starts a measurement, and `/end`
 * returns it once the server is idle again, so that what a write leaves to the leader's tasks counts too. With
 * `?profile=FILE`, both also take a CPU profile.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { Session } from 'node:inspector/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { isMainThread } from 'node:worker_threads';
import { measureBlocks } from '../support/block-meter.ts';

const quietMs = 25;
const settleMsMax = 10_000;

function usedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

// The first measurement is the start of the process.
let [stop, beginMs] = [isMainThread ? measureBlocks() : null, 0];
const session = new Session();

async function begin(profile: string | null): Promise<object> {
  if (profile) {
    session.connect();
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
  }
  stop?.();
  [stop, beginMs] = [measureBlocks(), usedMs()];
  return {};
}

async function end(profile: string | null): Promise<object> {
  let endMs = usedMs();
  for (let waitedMs = 0; waitedMs < settleMsMax; waitedMs += quietMs) {
    await pause(quietMs);
    if (usedMs() - endMs < quietMs / 10) break;
    endMs = usedMs();
  }
  const cost = { cpuMs: endMs - beginMs, blockMs: stop!().cpuMs };
  if (profile) {
    writeFileSync(profile, JSON.stringify((await session.post('Profiler.stop')).profile));
    session.disconnect();
  }
  return cost;
}

// Threads and child processes inherit the flag.
if (isMainThread && process.argv[2] === 'agent') {
  rmSync(process.env.BENCH_PROBE!, { force: true });
  createServer(async ({ url = '' }, response) => {
    const { pathname, searchParams } = new URL(url, 'http://probe');
    response.end(JSON.stringify(await (pathname === '/begin' ? begin : end)(searchParams.get('profile'))));
  })
    .listen(process.env.BENCH_PROBE)
    .unref();
}
