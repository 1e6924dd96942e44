import { stat } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { afterPoll } from '../../../checks/host/after-poll.ts';

test('callers of one turn of the event loop take each step together, and before a timer that is due', async () => {
  const steps: string[] = [];
  const check = async (name: string) => {
    await afterPoll();
    steps.push(`${name} parses`);
    await null;
    steps.push(`${name} records`);
  };
  // Start in the poll phase, as a check does whose socket has become ready.
  await stat('.');
  const timer = new Promise((resolve) => setTimeout(() => resolve(steps.push('timer')), 0));
  await Promise.all([check('a'), check('b'), timer]);
  await check('c');
  expect(steps).toEqual(['a parses', 'b parses', 'a records', 'b records', 'timer', 'c parses', 'c records']);
});
