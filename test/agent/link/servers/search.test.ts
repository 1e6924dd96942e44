import { expect, test } from 'vitest';
import { inRandomOrder, Search } from '../../../../agent/link/servers/search.ts';
import { RemoteDialError } from '../../../../proto/remote/network.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

/** Returns the attempts of a search that lasts this long and never succeeds. */
async function attemptsOf(
  durationMs: number,
  sent: string[],
  attempt: (url: string) => Promise<void>,
  neededAfterMs?: number,
) {
  const [clock, random] = [new VirtualClock(), new SeededRandom('search')];
  const attempts: Array<{ url: string; ms: number }> = [];
  const noted = (url: string) => {
    attempts.push({ url, ms: clock.nowMs() });
    return attempt(url);
  };
  const search = new Search({
    clock,
    random,
    pace: { firstMs: 10_000, maxMs: 10_000, hasDeadline: true },
    delayMs: neededAfterMs === undefined ? 0 : 30_000,
    isUrgent: neededAfterMs === undefined,
    addresses: () => inRandomOrder([sent, ['configured']], random),
    isKnown: () => true,
    attempt: noted,
    onFailure() {},
    onAllFailed() {},
  });
  if (neededAfterMs !== undefined) clock.after(neededAfterMs, () => search.hurry());
  await clock.settleFor(durationMs);
  search.stop();
  return attempts;
}

const refuse = (isRetryableAtOnce: boolean) => async (url: string) => {
  throw new RemoteDialError(url, {
    step: 'websocket',
    answeredBy: null,
    detail: '',
    advice: '',
    isRetryableAtOnce,
  });
};

test('the URLs of the servers are tried first, and the configured URL in the same round', async () => {
  const urls = (await attemptsOf(400, ['a', 'b'], refuse(false))).map(({ url }) => url);
  expect([urls.slice(0, 2).sort(), urls.slice(2)]).toEqual([['a', 'b'], ['configured']]);
});

test('a 502 is retried at once, but not without end', async () => {
  expect(await attemptsOf(400, [], refuse(true))).toHaveLength(4);
  expect(await attemptsOf(400, [], refuse(false))).toHaveLength(1);
});

test('an attempt that hangs does not delay the next, and only a few hang at once', async () => {
  const attempts = await attemptsOf(600_000, ['a'], () => new Promise(() => {}));
  expect(attempts[1]!.url).toBe('configured');
  expect(attempts[1]!.ms - attempts[0]!.ms).toBeLessThanOrEqual(10_000);
  expect(attempts.filter(({ ms }) => ms - attempts[0]!.ms < 40_000).length).toBeGreaterThanOrEqual(12);
  expect(attempts).toHaveLength(16);
});

test('a server that answers ends the round, and the next rounds try the other URLs', async () => {
  const attempts = await attemptsOf(20_000, ['a', 'b'], async () => {});
  expect(new Set(attempts.map(({ ms }) => ms)).size).toBe(attempts.length);
  expect(new Set(attempts.slice(0, 3).map(({ url }) => url)).size).toBe(3);
});

test('a call ends the first delay, and an attempt that fails is repeated soon, but not one that is in progress', async () => {
  const failing = await attemptsOf(5_900, [], refuse(false), 5_000);
  expect(failing.map(({ ms }) => ms - failing[0]!.ms)).toEqual([0, 250, 750]);
  expect(await attemptsOf(5_900, [], () => new Promise(() => {}), 5_000)).toHaveLength(1);
});

test('after a closed connection, a slow attempt gets 10 s before the next begins, until the search becomes urgent', async () => {
  const attempts = await attemptsOf(70_000, [], () => new Promise(() => {}), 1_000);
  expect(attempts.slice(0, 3).map(({ ms }) => Math.round(ms - attempts[0]!.ms))).toEqual([0, 10_000, 20_000]);
  expect(attempts.length).toBeGreaterThan(12);
});
