import { expect, onTestFinished, test, vi } from 'vitest';
import { Signals } from '../../../../agent/run/daemon/signals.ts';
import { silent } from '../../../server/fakes.ts';

test.each([
  ['SIGTERM', 'second: SIGTERM'],
  ['SIGHUP', 'second: reload'],
] as const)('%s between two runs of the agent is handled by the second', (signal, expected) => {
  const before = process.listeners(signal);
  const signals = new Signals(silent);
  signals.listen();
  onTestFinished(() => signals.close());
  const seen: string[] = [];
  const run = (name: string) =>
    signals.handle({
      onStop: (stop) => seen.push(`${name}: ${stop}`),
      onReload: () => seen.push(`${name}: reload`),
    });
  run('first')();
  // A real signal would also reach the test runner.
  for (const listener of process.listeners(signal)) if (!before.includes(listener)) listener(signal);
  run('second');
  expect(seen).toEqual([expected]);
});

test.each([
  { start: 'hangs', exitCodes: [0] },
  { start: 'ends', exitCodes: [] },
])(
  '30 s after a SIGTERM during a start that $start, the exit codes are $exitCodes',
  ({ start, exitCodes }) => {
    const before = process.listeners('SIGTERM');
    const signals = new Signals(silent);
    const exit = vi.spyOn(process, 'exit').mockImplementation(() => undefined as never);
    vi.spyOn(process, 'getActiveResourcesInfo').mockReturnValue([]);
    vi.useFakeTimers();
    onTestFinished(() => {
      signals.close();
      vi.useRealTimers();
      vi.restoreAllMocks();
    });
    signals.listen();
    for (const listener of process.listeners('SIGTERM')) if (!before.includes(listener)) listener('SIGTERM');
    if (start === 'ends') signals.handle({ onStop() {}, onReload() {} });
    vi.advanceTimersByTime(30_000);
    expect(exit.mock.calls.flat()).toEqual(exitCodes);
  },
);

test('during a long step of the stop, the second signal ends that step, and the third exits', async () => {
  const signals = new Signals(silent);
  const exit = vi.spyOn(process, 'exit').mockImplementation(() => undefined as never);
  vi.spyOn(process, 'getActiveResourcesInfo').mockReturnValue([]);
  vi.useFakeTimers();
  onTestFinished(() => {
    signals.close();
    vi.useRealTimers();
    vi.restoreAllMocks();
  });
  signals.listen();
  signals.handle({ onStop() {}, onReload() {} });
  const send = () => process.listeners('SIGTERM').at(-1)!('SIGTERM');
  const interruption = new AbortController();
  send();
  await signals.interruptible(interruption, async () => {
    send();
    expect([interruption.signal.aborted, exit.mock.calls]).toEqual([true, []]);
    send();
    expect(exit.mock.calls).toEqual([[1]]);
  });
});
