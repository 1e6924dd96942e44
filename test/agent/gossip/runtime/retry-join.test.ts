import { expect, test } from 'vitest';
import type { JoinResult } from '../../../../agent/gossip/core/membership.ts';
import { RetryJoin } from '../../../../agent/gossip/runtime/retry-join.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

function harness(
  retryJoin: readonly string[] = ['a:1', 'b:2'],
  startJoin: readonly string[] = [],
  retryIntervalMs = 8_000,
) {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const tried: (readonly string[])[] = [];
  const triedAtMs: number[] = [];
  const startMs = clock.nowMs();
  const cluster = {
    hasServer: false,
    result: { joined: 0, failures: [{ address: 'a:1', message: 'refused' }] } as JoinResult,
  };
  const log = (text: string) => void lines.push(text);
  const retry = new RetryJoin({
    clock,
    logger: { debug: log, info: log, warn: log, error: log },
    config: { startJoin, retryJoin, retryIntervalMs, server: false },
  });
  const start = () =>
    retry.start({
      join: async (addresses) => {
        tried.push(addresses);
        triedAtMs.push(clock.nowMs() - startMs);
        return cluster.result;
      },
      hasServer: () => cluster.hasServer,
    });
  return { clock, lines, tried, triedAtMs, cluster, retry, start };
}

test('while no address responds, retries slow down to the interval, and each failure is logged', async () => {
  const { clock, retry, start, triedAtMs, lines } = harness();
  expect(retry.hasTried).toBe(false);
  start();
  expect(retry.hasTried).toBe(false);
  await clock.settleFor(40_000);
  expect(retry.hasTried).toBe(true);
  expect(triedAtMs).toEqual([0, 1_000, 3_000, 7_000, 15_000, 23_000, 31_000, 39_000]);
  expect(lines[0]).toBe('cannot join a:1 (refused); retrying in 1 s');
  expect(lines).toHaveLength(triedAtMs.length);
});

test('retries end when a server is found, and resume when it is lost', async () => {
  const { clock, start, triedAtMs, cluster, lines } = harness();
  start();
  await clock.settleFor(500);
  cluster.hasServer = true;
  await clock.settleFor(60_000);
  expect(triedAtMs).toHaveLength(1);
  expect(lines.at(-1)).toBe('found a server');
  cluster.hasServer = false;
  await clock.settleFor(3_000);
  expect(triedAtMs.length).toBeGreaterThan(1);
});

test('the first attempt is made although gossip knows a server', async () => {
  const { clock, start, triedAtMs, cluster } = harness();
  cluster.hasServer = true;
  start();
  await clock.settleFor(60_000);
  expect(triedAtMs).toEqual([0]);
});

test('a successful join without a server is logged', async () => {
  const { clock, start, lines, cluster } = harness(['a:1']);
  cluster.result = { joined: 1, failures: [] };
  start();
  await clock.settleFor(5_000);
  expect(lines[0]).toBe('joined a:1, but found no server; retrying in 2 s');
});

test('without addresses nothing is tried, and the agent says every ten minutes that it is alone', async () => {
  const { clock, start, triedAtMs, lines, cluster } = harness([]);
  start();
  await clock.settleFor(15 * 60_000);
  expect(triedAtMs).toEqual([]);
  expect(lines).toEqual(Array(2).fill(expect.stringContaining('this agent is alone')));
  cluster.hasServer = true;
  await clock.settleFor(15 * 60_000);
  expect(lines.slice(2)).toEqual(['found a server']);
});

test('a reload changes addresses and interval', async () => {
  const { clock, retry, start, lines } = harness([]);
  start();
  retry.configure({ startJoin: [], retryJoin: ['c:3'], retryIntervalMs: 1_000, server: false });
  await clock.settleFor(2_500);
  expect(lines.length).toBeGreaterThan(0);
});

test('nothing is tried after `stop`', async () => {
  const { clock, retry, start, triedAtMs } = harness();
  start();
  retry.stop();
  await clock.settleFor(60_000);
  expect(triedAtMs).toEqual([0]);
});

test('addresses of start_join are tried first, once, and failures are logged', async () => {
  const { clock, retry, start, cluster, lines, tried } = harness(['a:1'], ['z:9', 'y:8']);
  cluster.result = { joined: 1, failures: [{ address: 'z:9', message: 'refused' }] };
  start();
  expect(retry.hasTried).toBe(false);
  await clock.settleFor(500);
  expect(retry.hasTried).toBe(true);
  cluster.hasServer = true;
  await clock.settleFor(60_000);
  expect(tried).toEqual([['z:9', 'y:8'], ['a:1']]);
  expect(lines[0]).toBe('cannot join z:9: refused');
});
