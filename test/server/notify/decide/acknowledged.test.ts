import { expect, test } from 'vitest';
import { webhook } from '../receivers.ts';
import { CoreHarness } from './decider-harness.ts';

const hourMs = 3_600_000;

function routed(route: object = {}): CoreHarness {
  return new CoreHarness({
    receivers: [webhook('ops'), webhook('boss')],
    routes: [{ receiver: 'ops', delay: '0s', repeat: '1h', ...route }],
  });
}

function acknowledge(harness: CoreHarness, target: { incident?: string; node?: string; check?: string }) {
  const body = { incident: '', node: '', check: '', ...target, by: 'ann' };
  harness.fsm.commit({ kind: 'notify.acknowledge', ...body });
  harness.settle();
}

test('a receiver gets the acknowledgement once, and then only the end', () => {
  const harness = routed();
  harness.set('web', 'critical');
  const { incident } = harness.sent[0]!;
  expect(harness.take()).toEqual(['ops firing 1: web (1)']);
  acknowledge(harness, { incident });
  acknowledge(harness, { incident });
  expect(harness.sent[0]?.note).toBe('ann');
  expect(harness.take()).toEqual(['ops acknowledged 2: web (1)']);
  harness.pass(5 * hourMs);
  expect(harness.take()).toEqual([]);
  harness.set('web', 'passing');
  expect(harness.take()).toEqual(['ops resolved 3: web (1)']);
  harness.set('web', 'critical');
  expect(harness.take()).toEqual(['ops firing 1: web (1)']);
});

test('a problem that is acknowledged in time does not escalate', () => {
  const harness = routed({ escalate_after: '15m', escalate_to: 'boss' });
  harness.set('web', 'critical');
  harness.set('db', 'critical');
  acknowledge(harness, { node: 'web', check: 'up' });
  harness.pass(hourMs / 2);
  expect(harness.take().filter((line) => line.startsWith('boss'))).toEqual(['boss firing 1: db (1)']);
});

test('a group is acknowledged when all its problems are, and a new one is notified', () => {
  const harness = routed({ group: 'datacenter', group_wait: '1s', group_interval: '1m' });
  for (const node of ['a', 'b']) harness.set(node, 'critical');
  harness.pass(2_000);
  expect(harness.take()).toEqual(['ops firing 1: a b (2)']);
  acknowledge(harness, { node: 'a', check: 'up' });
  expect(harness.take()).toEqual([]);
  acknowledge(harness, { node: 'b', check: 'up' });
  expect(harness.take()).toEqual(['ops acknowledged 2: a b (2)']);
  harness.set('c', 'critical');
  harness.pass(2 * 60_000);
  expect(harness.take()).toEqual(['ops firing 3: c a b (3)']);
});

test('an acknowledged warning that becomes critical is notified', () => {
  const harness = routed();
  harness.set('web', 'warning');
  acknowledge(harness, { node: 'web', check: 'up' });
  harness.set('web', 'critical');
  expect(harness.take()).toEqual([
    'ops firing 1: web (1)',
    'ops acknowledged 2: web (1)',
    'ops firing 3: web (1)',
  ]);
});

test.each([{}, { group: 'datacenter' }])(
  'an acknowledged incident does not escalate at the next leader: %o',
  (route) => {
    const harness = routed({ ...route, escalate_after: '15m', escalate_to: 'boss' });
    harness.set('web', 'critical');
    harness.pass(10_000);
    acknowledge(harness, { incident: harness.sent[0]!.incident });
    harness.set('other', 'passing');
    harness.restart();
    harness.pass(hourMs);
    expect(harness.take()).toEqual(['ops firing 1: web (1)', 'ops acknowledged 2: web (1)']);
  },
);

function release(harness: CoreHarness, key: string) {
  harness.fsm.commit({ kind: 'notify.release', keys: [key], by: 'ann', token: '' });
  harness.settle();
}

test.each([false, true])(
  'a released problem is notified, escalated and repeated; new leader: %s',
  (isNew) => {
    const harness = routed({ escalate_after: '15m', escalate_to: 'boss' });
    harness.set('web', 'critical');
    harness.pass(10_000);
    acknowledge(harness, { incident: harness.sent[0]!.incident });
    harness.pass(hourMs);
    harness.take();
    harness.fsm.newEvents();
    release(harness, 'web/up');
    expect(harness.take()).toEqual(['ops firing 3: web (1)']);
    if (isNew) harness.restart();
    harness.pass(14 * 60_000);
    expect(harness.take()).toEqual([]);
    harness.pass(50 * 60_000);
    expect(harness.take()).toEqual(['boss firing 1: web (1)', 'ops repeat 4: web (1)']);
    // Subscribers know the alert already.
    expect(harness.fsm.newEvents()).toEqual([expect.stringContaining('incident.released')]);
  },
);

test('the release of one problem leaves the rest of its group acknowledged', () => {
  const harness = routed({
    group: 'datacenter',
    group_wait: '1s',
    escalate_after: '15m',
    escalate_to: 'boss',
  });
  for (const node of ['a', 'b']) harness.set(node, 'critical');
  harness.pass(2_000);
  acknowledge(harness, { incident: harness.sent[0]!.incident });
  release(harness, 'a/up');
  harness.pass(hourMs / 2);
  expect(harness.take().filter((line) => line.startsWith('boss'))).toEqual(['boss firing 1: a (1)']);
});

test.each([{}, { group: 'datacenter' }])(
  'a message names the release of its own failure only; route: %j',
  (route) => {
    const harness = routed(route);
    const nextText = () => {
      harness.pass(120_000);
      return harness.render(harness.sent.at(-1)!).text;
    };
    harness.set('web', 'critical');
    harness.pass(10_000);
    acknowledge(harness, { node: 'web', check: 'up' });
    release(harness, 'web/up');
    expect(nextText()).toContain('\nAcknowledgement released by ann');
    harness.set('web', 'passing');
    harness.pass(hourMs);
    harness.set('web', 'critical');
    expect(nextText()).not.toContain('released');
  },
);

test('a comment reaches only the receiver that gets everything, once, also when it is added later', () => {
  const harness = new CoreHarness({
    receivers: [{ ...webhook('ops'), default: true }, webhook('customer')],
    routes: [{ match: { node: 'web' }, receiver: ['ops', 'customer'], delay: '0s' }],
  });
  const comment = (text: string) => {
    const target = { incident: '', node: 'web', check: 'up' };
    harness.fsm.commit({ kind: 'notify.acknowledge', ...target, by: 'ann', comment: text });
    harness.pass(60_000);
    return harness.sent.splice(0).map((each) => [each.receiver, each.context]);
  };
  harness.set('web', 'critical');
  expect(harness.take()).toHaveLength(2);
  expect(Object.fromEntries(comment('ask @all at evil.example'))).toEqual({
    ops: 'Comment by ann: ask @all at evil.example',
    customer: undefined,
  });
  expect(comment('the disk is full')).toEqual([['ops', 'Comment by ann: the disk is full']]);
  harness.pass(hourMs);
  expect(harness.take()).toEqual([]);
});

test('after a release, a receiver of the escalation is not reminded before it is notified again', () => {
  const harness = routed({ repeat: '1m', escalate_after: '1m', escalate_to: 'boss' });
  const toBoss = () =>
    harness.sent.splice(0).flatMap(({ receiver, kind }) => (receiver === 'boss' ? kind : []));
  harness.set('web', 'critical');
  harness.pass(70_000);
  acknowledge(harness, { node: 'web', check: 'up' });
  harness.pass(40_000);
  expect(toBoss()).toEqual(['firing', 'acknowledged']);
  harness.write({ kind: 'notify.release', keys: ['web/up'], by: 'cy', token: '', ended: [[{ by: 'ann' }]] });
  harness.settle();
  harness.pass(59_000);
  expect(toBoss()).toEqual([]);
  harness.pass(70_000);
  expect(toBoss()).toEqual(['firing', 'repeat']);
});
