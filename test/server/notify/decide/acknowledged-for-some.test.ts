import { expect, test } from 'vitest';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { webhook } from '../receivers.ts';
import { CoreHarness } from './decider-harness.ts';

const minuteMs = 60_000;
type Routes = NonNullable<NotifySettings['routes']>;
const match = { node: 'web' };
const escalating = (to: string, after = '10m') => ({ escalate_after: after, escalate_to: to });

/** `web` has been critical for a minute. Only `ops` gets the default routes. */
function failing(routes: Routes): CoreHarness {
  const receivers = ['ops', 'acme', 'pager', 'boss'].map((name) => ({
    ...webhook(name),
    default: name === 'ops',
    repeat: '30m',
  }));
  const harness = new CoreHarness({ receivers, routes });
  harness.set('web', 'critical');
  harness.pass(minuteMs);
  return harness;
}

function click(harness: CoreHarness, receiver: string, comment?: string): void {
  const { incident } = harness.sent.splice(0).find((each) => each.receiver === receiver)!;
  const target = { incident, node: '', check: '', receiver };
  harness.write({ kind: 'notify.acknowledge', ...target, by: 'bob', ...(comment && { comment }) });
}

function byName(harness: CoreHarness, by: string, comment?: string): void {
  const target = { incident: '', node: 'web', check: 'up' };
  harness.write({ kind: 'notify.acknowledge', ...target, by, ...(comment && { comment }) });
}

function release(harness: CoreHarness, ...ended: Array<{ by: string; receiver?: string }>): void {
  harness.write({ kind: 'notify.release', keys: ['web/up'], by: 'cy', token: '', ended: [ended] });
}

/** Returns what is sent in the next minutes, without repetitions. */
function next(harness: CoreHarness, minutes: number): string[] {
  harness.settle();
  harness.pass(minutes * minuteMs);
  return [...new Set(harness.sent.splice(0).map(({ receiver, kind }) => `${receiver} ${kind}`))].sort();
}

test.each<[string, Routes, string[]]>([
  [
    'another route escalates and reminds',
    [
      { match, receiver: 'acme' },
      { receiver: 'ops', ...escalating('pager') },
    ],
    ['acme acknowledged', 'ops repeat', 'pager firing', 'pager repeat'],
  ],
  [
    'its own route does not escalate, and the default routes go on',
    [{ match, receiver: 'acme', ...escalating('pager') }],
    ['acme acknowledged', 'ops repeat'],
  ],
  [
    'a receiver on the same route is stopped',
    [{ match, receiver: ['acme', 'boss'] }],
    ['acme acknowledged', 'boss acknowledged', 'ops repeat'],
  ],
  [
    'a receiver that also has another route is not stopped',
    [
      { match, receiver: ['acme', 'boss'] },
      { match, receiver: 'boss' },
    ],
    ['acme acknowledged', 'boss repeat', 'ops repeat'],
  ],
  [
    'a route that escalates to the receiver is stopped',
    [
      { match, receiver: 'boss', ...escalating('acme', '30s') },
      { match, receiver: 'pager' },
    ],
    ['acme acknowledged', 'boss acknowledged', 'ops repeat', 'pager repeat'],
  ],
])('after an acknowledgement that is limited to a receiver, %s', (_, routes, expected) => {
  const harness = failing(routes);
  click(harness, 'acme');
  harness.restart();
  expect(next(harness, 45)).toEqual(expected);
});

test('a receiver that two routes escalate to waits for the one that is not stopped', () => {
  const harness = failing([
    { match, receiver: 'acme', ...escalating('pager', '5m') },
    { receiver: 'ops', ...escalating('pager', '20m') },
  ]);
  click(harness, 'acme');
  expect(next(harness, 18)).toEqual(['acme acknowledged']);
  expect(next(harness, 2)).toEqual(['pager firing']);
});

test('the release of a limited acknowledgement restarts only the waits of its own routes', () => {
  const harness = failing([
    { match, receiver: 'acme', ...escalating('boss', '5m') },
    { receiver: 'ops', ...escalating('pager', '10m') },
  ]);
  click(harness, 'acme');
  next(harness, 7);
  release(harness, { by: 'bob', receiver: 'acme' });
  harness.pass(3 * minuteMs);
  expect(harness.sent.map(({ receiver, context }) => [receiver, context])).toEqual([
    ['acme', 'Acknowledgement by bob released by cy'],
    ['pager', undefined],
  ]);
  harness.take();
  expect(next(harness, 3)).toEqual(['boss firing']);
});

test('an outage that a limited acknowledgement has covered is not escalated when it improves', () => {
  const harness = failing([{ match, receiver: 'acme', ...escalating('pager') }]);
  click(harness, 'acme');
  next(harness, 20);
  harness.set('web', 'warning');
  expect(next(harness, 5)).not.toContain('pager firing');
});

test('only a receiver that may read names reads of a limited acknowledgement', () => {
  const harness = failing([
    { match, receiver: 'acme' },
    { match, receiver: 'boss' },
  ]);
  click(harness, 'acme', 'our DNS');
  harness.pass(30 * minuteMs);
  const naming = harness.sent.filter(({ context }) => context?.includes('bob'));
  expect(naming.map(({ receiver, context }) => [receiver, context!.split('\n')[0]])).toEqual([
    ['ops', 'Seen by bob, whose acknowledgement holds only for acme: our DNS'],
  ]);
});

test('each person keeps a comment, and a message has only the new one', () => {
  const harness = failing([]);
  const said = () => {
    harness.settle();
    return harness.sent.splice(0).map(({ note, context }) => [note, context]);
  };
  said();
  byName(harness, 'ann', 'the disk is full');
  expect(said()).toEqual([['ann', 'Comment by ann: the disk is full']]);
  byName(harness, 'bob', 'I have a spare one');
  expect(said()).toEqual([['bob', 'Comment by bob: I have a spare one']]);
  for (const by of ['ann', 'dan']) byName(harness, by);
  expect(said()).toEqual([]);
  expect(harness.listed('up')).toMatchObject({
    acknowledgedBy: 'bob',
    comment: 'I have a spare one',
    acknowledgements: [{ by: 'ann', comment: 'the disk is full' }, { by: 'bob' }, { by: 'dan' }],
  });
  harness.set('web', 'passing');
  harness.set('web', 'critical');
  byName(harness, 'ann');
  expect(harness.listed('up').acknowledgements).toEqual([{ by: 'ann', offset: expect.any(Number) }]);
});

test('before the finalization, an acknowledgement replaces the one before it', () => {
  const harness = new FsmHarness(commandLevels.previous);
  for (const by of ['ann', 'bob'])
    harness.commit({ kind: 'notify.acknowledge', incident: 'a', node: '', check: '', by });
  expect(Object.keys(harness.fsm.state.acknowledgements.get('a')!)).not.toContain('earlier');
});
