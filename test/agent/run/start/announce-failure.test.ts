import { expect, test } from 'vitest';
import { announceFailure } from '../../../../agent/run/start/announce-failure.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

test('the reason for an exit is gossiped without secrets, and with at most 200 bytes', async () => {
  const sent: unknown[] = [];
  const context = { host: { clock: new VirtualClock() }, secrets: { current: () => ['hunter22'] } };
  const gossip = { self: () => ({ tags: {} }), setTags: async (tags: unknown) => void sent.push(tags) };
  await announceFailure(context as never, gossip as never, new Error(`hunter22 ${'x'.repeat(200)}`));
  expect(sent).toEqual([{ rc_exit: '(hidden) '.padEnd(200, 'x') }]);
});
