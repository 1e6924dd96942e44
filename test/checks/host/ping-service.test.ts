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
