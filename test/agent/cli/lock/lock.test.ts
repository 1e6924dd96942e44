/** With a whole agent. The time of the locks is virtual, and passes while no request is on its way. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../../../../agent/cli/http-api.ts';
import { Lock } from '../../../../agent/cli/lock/lock.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { AgentHarness } from '../../agent-harness.ts';

const agent = new AgentHarness(afterAll);
beforeAll(() => agent.startForSessions());

/** `afterPut` gets the path and the body of each write that has succeeded, and may fail in its place. */
function lockOf(key: string, afterPut: (request: string) => unknown = () => {}) {
  const clock = new VirtualClock();
  const real = new Api(agent.url);
  const reasons: string[] = [];
  let pending = 0;
  const counted = <T>(request: Promise<T>) => {
    pending += 1;
    return request.finally(() => pending--);
  };
  const api = {
    base: real.base,
    get: (...args: Parameters<Api['get']>) => counted(real.get(...args)),
    put: (...args: Parameters<Api['put']>) =>
      counted(
        real
          .put(...args)
          .then(async (text) => Promise.resolve(afterPut(`${args[0]} ${args[2]}`)).then(() => text)),
      ),
  };
  const settings = { key, name: 'test', ttlMs: 10_000, lockDelayMs: 20_000 };
  const lock = new Lock(settings, { clock, api: () => api, onWaiting: (reason) => reasons.push(reason) });
  const acquire = async (timeoutMs: number) => {
    let isDone = false;
    const token = lock.acquire(timeoutMs, new AbortController().signal).finally(() => {
      isDone = true;
    });
    token.catch(() => {});
    for (; !isDone; await nextTurn()) if (pending === 0) clock.runFor(100);
    return token;
  };
  return { lock, acquire, reasons, clock };
}

async function pairOf(key: string) {
  return (await agent.request('GET', `/v1/kv/${key}`)).json<[{ Session: string; ModifyIndex: number }]>()[0];
}

test('a lock has one holder, is free at once after a release, and the next token is higher', async () => {
  const [first, second] = [lockOf('a'), lockOf('a')];
  const token = (await first.acquire(0))!;
  expect(await second.acquire(0)).toBe(null);
  expect([await first.lock.isHeld(), await second.lock.isHeld()]).toEqual([true, false]);
  await second.lock.release();
  expect(await first.lock.isHeld()).toBe(true);
  await first.lock.release();
  expect(await lockOf('a').acquire(0)).toBeGreaterThan(token);
});

test('an acquisition whose answer is lost gives the same token', async () => {
  const { acquire, reasons } = lockOf('b', (request) => {
    if (request.includes('"lock"')) throw new Error('connection reset');
  });
  expect(await acquire(60_000)).toBe((await pairOf('b')).ModifyIndex);
  expect(reasons).toEqual(['connection reset']);
});

test('a session that ends during the wait is replaced', async () => {
  let isDestroyed = false;
  const { acquire } = lockOf('c', async (request) => {
    if (isDestroyed || !request.includes('create')) return;
    isDestroyed = true;
    const sessions = (await agent.request('GET', '/v1/session/list')).json<
      Array<{ ID: string; CreateIndex: number }>
    >();
    const [newest] = sessions.sort((a, b) => b.CreateIndex - a.CreateIndex);
    await agent.request('PUT', `/v1/session/destroy/${newest!.ID}`);
  });
  expect(await acquire(60_000)).toBe((await pairOf('c')).ModifyIndex);
});

test('after the end of its session a lock is not held, and others wait for the lock delay', async () => {
  const [first, second] = [lockOf('d'), lockOf('d')];
  await first.acquire(0);
  await agent.request('PUT', `/v1/session/destroy/${(await pairOf('d')).Session}`);
  expect(await first.lock.isHeld()).toBe(false);
  expect(await second.acquire(0)).toBe(null);
  expect(second.reasons).toEqual(['it is in the lock delay of its last holder']);
});

test('the session is renewed', async () => {
  const requests: string[] = [];
  const { acquire, clock } = lockOf('e', (request) => requests.push(request));
  await acquire(0);
  await clock.settleFor(5_000);
  await expect.poll(() => requests.join()).toContain(`/v1/session/renew/${(await pairOf('e')).Session}`);
});

test('a key with other flags is not overwritten', async () => {
  await agent.request('PUT', '/v1/kv/f?flags=16210313421097356768', { Limit: 2 });
  await expect(lockOf('f').acquire(60_000)).rejects.toThrow('f exists and is not a lock');
});
