/**
 * Measures how long a cluster of three servers accepts no writes after its leader was killed (SIGKILL), with default timing.
 * After the kill, the other two get a write every 25 ms until one is accepted. Then the killed server is started again. Consul
 * 1.8 with `raft_multiplier` 1 needed 2.9 s (median) on the machine where this was first measured; this benchmark does not run
 * Consul.
 *
 *     npm run build && node dist/test/bench/failover.js [kills = 20]
 */
import { setTimeout as pause } from 'node:timers/promises';
import { machineLine, median, ratioLine, spread } from './support/figures.ts';
import { type FleetAgent, ServerFleet } from './support/server-fleet.ts';

const consulMs = 2_900;
const atMost = 0.5;
const requestIntervalMs = 25;
const timeoutMs = 30_000;

const kills = Number(process.argv[2] ?? 20);

/** Resolves with the time of the first accepted write. */
function nextWrite(servers: readonly FleetAgent[], round: number): Promise<number> {
  return new Promise((resolve, reject) => {
    let requests = 0;
    const stopTimers = () => {
      clearInterval(interval);
      clearTimeout(timer);
    };
    const timer = setTimeout(() => {
      stopTimers();
      reject(new Error('no write was accepted'));
    }, timeoutMs);
    const interval = setInterval(() => {
      const server = servers[requests++ % servers.length]!;
      const row = { Node: `external-${round}`, Address: '192.0.2.1', NodeMeta: { request: `${requests}` } };
      server.put('/v1/catalog/register', row).then(
        () => {
          stopTimers();
          resolve(performance.now());
        },
        () => {},
      );
    }, requestIntervalMs);
  });
}

const fleet = await ServerFleet.start(47, 3);
try {
  console.log(`3 servers, ${kills} kills; ${machineLine()}`);
  const timesMs: number[] = [];
  for (let round = 0; round < kills; round++) {
    const leader = await fleet.leader();
    // Heartbeats are 100 ms apart, so wait a random part of that.
    await pause(2_000 + Math.random() * 1_000);
    const killed = leader.kill();
    const startMs = performance.now();
    await killed;
    timesMs.push(
      (await nextWrite(
        fleet.servers.filter((server) => server !== leader),
        round,
      )) - startMs,
    );
    leader.restart();
  }
  console.log(`leader SIGKILL → next accepted write: ${spread(timesMs, 'ms')}`);
  console.log(
    ratioLine('compared to 2,900 ms, measured earlier with Consul', median(timesMs), consulMs, atMost),
  );
  console.log(machineLine());
} finally {
  await fleet.stop();
}
