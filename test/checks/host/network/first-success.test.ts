import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type Attempt, firstSuccess } from '../../../../checks/host/network/first-success.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

const running = new AbortController().signal;
const after =
  (delayMs: number, result: string | Error, aborted?: string[]): Attempt<string> =>
  (signal) =>
    new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => aborted?.push(String(result)));
      setTimeout(() => (typeof result === 'string' ? resolve(result) : reject(result)), delayMs);
    });

test('a slow first attempt can still succeed after the next one has started', async () => {
  const won = firstSuccess([after(900, 'first'), after(5_000, 'second')], 250, running);
  await vi.advanceTimersByTimeAsync(900);
  expect(await won).toBe('first');
});

test('the first success aborts the other attempts', async () => {
  const aborted: string[] = [];
  const won = firstSuccess([after(9_000, 'first', aborted), after(10, 'second')], 250, running);
  await vi.advanceTimersByTimeAsync(260);
  expect(await won).toBe('second');
  expect(aborted).toEqual(['first']);
});

test('a failure starts the next attempt at once, and it rejects only when all have failed', async () => {
  const won = firstSuccess([after(1, new Error('one')), after(1, 'second')], 60_000, running);
  await vi.advanceTimersByTimeAsync(2);
  expect(await won).toBe('second');
  const lost = firstSuccess([after(5, new Error('one')), after(1, new Error('two'))], 1, running);
  lost.catch(() => {});
  await vi.advanceTimersByTimeAsync(10);
  await expect(lost).rejects.toMatchObject({ errors: [{ message: 'one' }, { message: 'two' }] });
});

test('an abort ends all attempts with its reason', async () => {
  const aborted: string[] = [];
  const abort = new AbortController();
  const lost = firstSuccess([after(10, 'first', aborted)], 250, abort.signal);
  abort.abort(new Error('stopped'));
  await expect(lost).rejects.toThrow('stopped');
  expect(aborted).toEqual(['first']);
});
