import { expect, test } from 'vitest';
import { unlessAborted, withinDeadline } from '../../../../checks/host/network/deadline.ts';
import { NetworkError } from '../../../../proto/runtime/check-host.ts';
import type { LightAbortSignal } from '../../../../proto/runtime/tasks/light-abort.ts';

const timedOut = () => new NetworkError('ETIMEDOUT', 'too late');
const never = (signal: LightAbortSignal) => unlessAborted(signal, new Promise<never>(() => {}));

/** Blocks this process, like SIGSTOP. */
function pause(pauseMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
}

test('a timeout rejects with the error of the work, or with the general one', async () => {
  await expect(withinDeadline({ timeoutMs: 1 }, timedOut, never)).rejects.toThrow('too late');
  const detailedError = (signal: LightAbortSignal) =>
    never(signal).catch(() => {
      throw new Error('waited for 192.0.2.53');
    });
  await expect(withinDeadline({ timeoutMs: 1 }, timedOut, detailedError)).rejects.toThrow(
    'waited for 192.0.2.53',
  );
});

test('a stopped check ends at once', async () => {
  const limits = { timeoutMs: 60_000, signal: AbortSignal.abort() };
  await expect(withinDeadline(limits, timedOut, never)).rejects.toMatchObject({ code: 'ABORTED' });
});

test('a pause of this process is not counted as waiting time', async () => {
  const answered = withinDeadline({ timeoutMs: 500 }, timedOut, async () => {
    // The data that arrived during the pause is read in the next turns of the event loop.
    for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
    return 'answer';
  });
  pause(600);
  expect(await answered).toBe('answer');
});
