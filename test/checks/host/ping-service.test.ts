import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { pingServiceAt } from '../../../checks/host/ping-service.ts';

const started = 'started\n';

test.each([
  [started, 100, true],
  [started, 4_990, false],
  ['', 100, false],
  ['sh: 1: exec: ping: not found\n', 100, false],
])(
  'the output %j after %i ms of 5 s shows that the host does not respond: %s',
  async (text, afterMs, timedOut) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const socket = new PassThrough({ transform: (_request, _encoding, done) => done() });
    const limits = { timeoutMs: 5_000, outputBytesMax: 1_024, signal: new AbortController().signal };
    const outcome = pingServiceAt(() => socket)('192.0.2.1', /time=/, limits);
    await vi.advanceTimersByTimeAsync(afterMs);
    socket.push(text);
    await vi.advanceTimersByTimeAsync(6_000 - afterMs);
    expect(await outcome).toEqual({ output: text === started ? '' : text, timedOut });
  },
);

test('after the timeout, the address is still read, but not the statistics of a ping that began too late', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const socket = new PassThrough({
    transform: (_request, _encoding, done) => done(),
    flush: (done) =>
      done(null, 'PING nas (192.0.2.1)\n\n--- nas ping statistics ---\n1 packets transmitted\n'),
  });
  const limits = { timeoutMs: 5_000, outputBytesMax: 1_024, signal: new AbortController().signal };
  const outcome = pingServiceAt(() => socket)('nas', /time=/, limits);
  await vi.advanceTimersByTimeAsync(4_990);
  socket.push(started);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await outcome).toEqual({ output: 'PING nas (192.0.2.1)\n', timedOut: false });
});
