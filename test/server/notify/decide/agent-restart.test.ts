import { expect, test } from 'vitest';
import { checkOf, put, turned } from '../../fsm-harness.ts';
import { webhook } from '../receivers.ts';
import { CoreHarness } from './decider-harness.ts';

const hourMs = 3_600_000;

/** An agent has left while its check had this status. */
function leftWith(status: string): CoreHarness {
  const harness = new CoreHarness({ receivers: [webhook('ops')] });
  harness.fsm.journal('web', [put(1, checkOf('disk', { status }))]);
  harness.pass(120_000);
  harness.take();
  harness.fsm.commit({ kind: 'node.left', node: 'web', life: 1, cause: 'leave' });
  harness.settle();
  return harness;
}

test.each([false, true])(
  'the restart of an agent does not notify its failing check again (new leader: %s)',
  (isNew) => {
    const harness = leftWith('critical');
    if (isNew) harness.restart();
    harness.pass(60_000);
    harness.fsm.alive('web');
    harness.settle();
    harness.fsm.journal('web', [put(2, checkOf('disk', { status: 'critical' }))]);
    harness.pass(hourMs);
    expect(harness.take()).toEqual([]);
  },
);

test.each([false, true])('a problem stays open when its agent does not return (new leader: %s)', (isNew) => {
  const harness = leftWith('critical');
  if (isNew) harness.restart();
  harness.pass(hourMs);
  expect(harness.sent.map((queued) => harness.render(queued).title)).toEqual(['web is missing']);
});

test('a problem is resolved when its agent returns without the check', () => {
  const harness = leftWith('critical');
  harness.fsm.alive('web');
  harness.pass(121_000);
  expect(harness.take()).toEqual(['ops resolved 2: web (1)']);
});

test('a check that fails after its agent has left, while the host shuts down, is not notified', () => {
  const harness = leftWith('passing');
  harness.fsm.journal('web', [turned(2, 'disk', 'critical')]);
  expect(harness.fsm.events.at(-1)).toMatchObject({ Kind: 'check.changed', To: 'critical' });
  harness.pass(9 * 60_000);
  expect(harness.take()).toEqual([]);
});
