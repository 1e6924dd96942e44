import { expect, test } from 'vitest';
import { ConcurrencyLimiter, type RunClass } from '../../checks/concurrency-limiter.ts';

/** Requests slots for named runs and records which runs have started. */
function harness() {
  const limiter = new ConcurrencyLimiter({ process: 1, ping: 1, network: 2, host: 2 });
  const started: string[] = [];
  const request = (runClass: RunClass, name: string) => {
    const abort = new AbortController();
    const slot = limiter.acquire(runClass, abort.signal).then((release) => {
      if (!abort.signal.aborted) started.push(name);
      return release;
    });
    return { abort: () => abort.abort(), release: async () => (await slot)() };
  };
  const settle = () => new Promise(setImmediate);
  return { limiter, started, request, settle };
}

test('runs start at once below the limit, and in the order of their requests above it', async () => {
  const { started, request, settle } = harness();
  const first = request('network', 'a');
  for (const name of ['b', 'c', 'd']) request('network', name);
  await settle();
  expect(started).toEqual(['a', 'b']);
  await first.release();
  await settle();
  expect(started).toEqual(['a', 'b', 'c']);
});

test('a full class does not delay other classes', async () => {
  const { started, request, settle } = harness();
  request('process', 'script 1');
  request('process', 'script 2');
  request('network', 'url');
  await settle();
  expect(started).toEqual(['script 1', 'url']);
});

test('an aborted request never starts and takes no slot', async () => {
  const { limiter, started, request, settle } = harness();
  const running = request('process', 'a');
  const waiting = request('process', 'b');
  waiting.abort();
  await waiting.release();
  await running.release();
  await settle();
  expect(started).toEqual(['a']);
  expect(limiter.tryAcquire('process')).not.toBeNull();
});
