import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ConnectionBurst } from '../../../../agent/api/http/connection-burst.ts';

/**
 * Turns of the event loop for which a request waits, if one connection arrives in each of the first turns.
 */
async function turnsWaited(connections: number): Promise<number> {
  const burst = new ConnectionBurst();
  let turns = 0;
  do {
    if (turns++ < connections) burst.accepted();
    await nextTurn();
  } while (burst.ended !== null);
  return turns;
}

test('requests wait until no more connections arrive', async () => {
  expect([await turnsWaited(1), await turnsWaited(50)]).toEqual([2, 51]);
});

test('a steady stream of connections does not block requests', async () => {
  expect(await turnsWaited(10_000)).toBeLessThan(200);
});
