import { expect, onTestFinished, test } from 'vitest';
import { Signals } from '../../../agent/daemon/signals.ts';
import { silent } from '../../server/fakes.ts';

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
