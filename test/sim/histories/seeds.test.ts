/** Some random histories. `npm run sim -- --history --seed 1 --seeds 10000` runs more. */

import { expect, test } from 'vitest';
import { isLongRun } from '../servers/test-seeds.ts';
import { randomHistory } from './random-history.ts';
import { runHistory } from './run-history.ts';

/** Each has found a bug. They are other histories after a change of `random-history.ts` or `random-host.ts`. */
const pastFailures = [213, 457, 2425, 2709, 5011, 5197, 5370, 7653];

test('receivers are told what is wrong in random histories, and nothing else', async () => {
  const kinds = new Set<string>();
  for (const seed of [...Array(isLongRun ? 200 : 40).keys(), ...pastFailures]) {
    const { violations, messages } = await runHistory(randomHistory(seed, 600));
    expect(violations, `repeat with: npm run sim -- --history --seed ${seed}`).toEqual([]);
    for (const { kind } of messages) kinds.add(kind);
  }
  expect([...kinds]).toEqual(
    expect.arrayContaining([
      'firing',
      'repeat',
      'acknowledged',
      'flapping',
      'steady',
      'partly_resolved',
      'resolved',
    ]),
  );
});
