import { expect, test } from 'vitest';
import { setCheck } from '../commands.ts';
import { webhook } from '../receivers.ts';
import { CoreHarness } from './decider-harness.ts';

test('thousands of failures at once are saved in commands that Raft accepts', () => {
  const harness = new CoreHarness({ receivers: [webhook('ops')], outage: { min: 100_000 } });
  harness.settle();
  for (let n = 0; n < 2_000; n++)
    harness.fsm.commit(setCheck(`web-${n}`, 'critical', { output: 'x'.repeat(2_000) }));
  harness.pass(5_000);
  expect(harness.sent).toHaveLength(2_000);
});
