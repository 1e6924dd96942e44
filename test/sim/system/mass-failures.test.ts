/** A power cut of a whole cluster. `mass-failures.slow.test.ts` has larger failures. */
import { expect, test } from 'vitest';
import { start } from './power-cuts.ts';

test('hosts that boot at different times after a power cut are one message, and one that stays off has its own', async () => {
  const { system, sent, cutPower, runFor } = await start(9, 1);
  for (const [n, host] of system.hosts.entries()) cutPower(host, n === 8 ? undefined : 20_000 + n * 5_000);
  await runFor(150_000);
  expect(sent.map(({ kind, total }) => `${kind} ${total}`).sort()).toEqual(['firing 1', 'resolved 8']);
  expect(sent.find(({ kind }) => kind === 'firing')!.alerts).toMatchObject([{ node: 'a8' }]);
});
