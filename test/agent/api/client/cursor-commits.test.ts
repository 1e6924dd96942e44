import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CursorCommits } from '../../../../agent/api/client/cursor-commits.ts';

let sent: number[];
let errors: string[];
let failure: Error | null;
let commits: CursorCommits;

beforeEach(() => {
  vi.useFakeTimers();
  [sent, errors, failure] = [[], [], null];
  const send = async (offset: number) => {
    sent.push(offset);
    if (failure !== null) throw failure;
  };
  commits = new CursorCommits(send, (message) => errors.push(message));
  commits.begin(5);
});

afterEach(() => void vi.useRealTimers());

function handle(offset: number): void {
  commits.deliver(offset);
  commits.markHandled(offset);
}

test('a handled event is acknowledged once, and the next one also after hours without events', async () => {
  handle(6);
  await vi.advanceTimersByTimeAsync(100);
  expect(sent).toEqual([6]);
  for (let round = 0; round < 1_000; round++) {
    await vi.advanceTimersByTimeAsync(15_000);
    handle(6);
  }
  expect(sent).toEqual([6]);
  handle(7);
  await vi.advanceTimersByTimeAsync(100);
  expect(sent).toEqual([6, 7]);
});

test('only the newest of many handled events is acknowledged', async () => {
  for (let offset = 6; offset <= 500; offset++) handle(offset);
  await vi.advanceTimersByTimeAsync(100);
  expect(sent).toEqual([500]);
});

test('the offset is repeated while the consumer works on an event, but not while it waits for the cursor', async () => {
  commits.deliver(5);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(sent).toEqual([]);
  commits.deliver(6);
  await vi.advanceTimersByTimeAsync(9_000);
  expect(sent).toEqual([5, 5, 5, 5]);
});

test('an offset that was not stored is sent again, and the error is reported once', async () => {
  failure = new Error('No cluster leader');
  handle(6);
  await vi.advanceTimersByTimeAsync(6_500);
  expect([sent, errors]).toEqual([[6, 6, 6, 6], ['cannot acknowledge event 6 yet: No cluster leader']]);
  failure = null;
  await commits.flush();
  expect(sent).toHaveLength(5);
  await commits.flush();
  expect(sent).toHaveLength(5);
});

test('an offset that was not stored when the connection was lost is sent after reconnecting', async () => {
  failure = new Error('connection refused');
  handle(6);
  await vi.advanceTimersByTimeAsync(100);
  failure = null;
  commits.begin(6);
  await vi.advanceTimersByTimeAsync(100);
  expect(sent).toEqual([6, 6]);
  await commits.flush();
  expect(sent).toEqual([6, 6]);
});

test('after a long pause of the process, received events are not delivered until it has reconnected', async () => {
  await vi.advanceTimersByTimeAsync(60_000);
  expect(commits.wasPaused).toBe(false);
  vi.setSystemTime(Date.now() + 12_000);
  expect(commits.wasPaused).toBe(true);
  // The overdue timer runs before the received data is handled.
  await vi.advanceTimersByTimeAsync(2_000);
  expect(commits.wasPaused).toBe(true);
  commits.begin(5);
  expect(commits.wasPaused).toBe(false);
});
