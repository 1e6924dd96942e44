import { beforeEach, expect, test } from 'vitest';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import { ReferenceLog } from './reference-log.ts';
import { SubscriberChecker } from './subscriber.ts';
import { TransitionsChecker } from './transitions.ts';
import { ValuesChecker } from './values.ts';
import { Violations } from './violations.ts';

let violations: Violations;
let referenceLog: ReferenceLog;

beforeEach(() => {
  violations = new Violations();
  referenceLog = new ReferenceLog(violations);
});

const rules = () => violations.list.map(({ rule }) => rule);

function event(offset: number, From: string, To: string, fields: Partial<HealthEvent> = {}): HealthEvent {
  const draft = draftEvent({ Kind: 'check.changed', Node: 'web-1', Check: 'http', From, To });
  const Time = new Date(1_000_000 * offset).toISOString();
  return { ...draft, Schema: 1, Offset: offset, Time, ...fields };
}

test('servers that apply the same events agree', () => {
  referenceLog.applied('a', [event(1, '', 'passing'), event(2, 'passing', 'critical')]);
  referenceLog.applied('b', [event(1, '', 'passing')]);
  referenceLog.applied('b', [event(2, 'passing', 'critical')]);
  expect([referenceLog.last, violations.list]).toEqual([2, []]);
});

test('two servers have different events at one offset', () => {
  referenceLog.applied('a', [event(1, '', 'passing')]);
  referenceLog.applied('b', [event(1, '', 'critical')]);
  expect(rules()).toEqual(['event log']);
});

test('an offset is skipped', () => {
  referenceLog.applied('a', [event(2, '', 'passing')]);
  expect(rules()).toEqual(['event log']);
});

test('the From status of an event differs from the To status of the event before', () => {
  referenceLog.applied('a', [event(1, '', 'passing'), event(2, 'warning', 'critical')]);
  expect(rules()).toEqual(['unbroken chain']);
});

test.each([
  [{}, ['unbroken chain']],
  [{ Unlisted: true }, []],
])('a check begins anew only if it was not listed, even after its node has left (%j)', (fields, broken) => {
  const left = event(2, 'alive', 'left', { Kind: 'node.left', Check: '' });
  referenceLog.applied('a', [event(1, '', 'passing', fields), left, event(3, '', 'critical')]);
  expect(rules()).toEqual(broken);
});

test('a subscriber receives all events and gaps in order', () => {
  referenceLog.applied(
    'a',
    [1, 2, 3, 4].map((n) => event(n, n === 1 ? '' : `${n - 1}`, `${n}`)),
  );
  const subscriber = new SubscriberChecker(violations, referenceLog, 'subscriber');
  subscriber.receive({ Gap: { From: 1, To: 2, Reason: 'gone' } });
  subscriber.receive(referenceLog.events[2]!);
  subscriber.receive({ Position: 3 });
  subscriber.receive(referenceLog.events[3]!);
  expect([subscriber.at, subscriber.events, subscriber.gaps, violations.list]).toEqual([4, 2, 1, []]);
});

test.each<[string, string, (subscriber: SubscriberChecker) => void]>([
  ['misses an event', 'subscriber', (subscriber) => subscriber.receive(referenceLog.events[1]!)],
  [
    'receives an event twice',
    'subscriber',
    (subscriber) => {
      subscriber.receive(referenceLog.events[0]!);
      subscriber.receive(referenceLog.events[0]!);
    },
  ],
  [
    'receives an event that is not in the log',
    'event log',
    (subscriber) => subscriber.receive(event(1, '', 'warning')),
  ],
  [
    'receives a gap that skips an event',
    'subscriber',
    (subscriber) => subscriber.receive({ Gap: { From: 2, To: 2, Reason: '' } }),
  ],
  ['receives a position that is too high', 'subscriber', (subscriber) => subscriber.receive({ Position: 2 })],
  [
    'receives an error',
    'subscriber',
    (subscriber) => subscriber.receive({ Error: { Code: 'PROTOCOL', Message: '' } }),
  ],
])('a subscriber %s', (_, rule, receive) => {
  referenceLog.applied('a', [event(1, '', 'passing'), event(2, 'passing', 'critical')]);
  receive(new SubscriberChecker(violations, referenceLog, 'subscriber'));
  expect(rules()).toEqual([rule]);
});

const written = (offset: number, value: string) =>
  event(offset, '', value, { Node: 'ext-1', Check: 'value', Kind: 'check.changed' });

test('values: a value is written once, acknowledged and read', () => {
  const values = new ValuesChecker(violations);
  values.read('ext-1', null, 3);
  values.invoked('x');
  values.logged(written(4, 'x'));
  values.acknowledged('ext-1', 'x', 4);
  values.read('ext-1', 'x', 5);
  values.read('ext-1', null, 3);
  values.invoked('y');
  values.refused('y');
  expect(violations.list).toEqual([]);
});

test('values: two operations may write the same value', () => {
  const values = new ValuesChecker(violations);
  for (const value of ['x', 'y', 'x']) values.invoked(value);
  for (const [at, value] of ['x', 'y', 'x'].entries()) values.logged(written(at + 1, value));
  values.acknowledged('ext-1', 'x', 3);
  expect(violations.list).toEqual([]);
  values.logged(written(4, 'x'));
  expect(rules()).toEqual(['exactly once']);
});

test.each<[string, string, (values: ValuesChecker) => void]>([
  [
    'a value is in the log twice',
    'exactly once',
    (values) => {
      values.invoked('x');
      values.logged(written(1, 'x'));
      values.logged(written(9, 'x'));
    },
  ],
  [
    'an acknowledged value is not in the log',
    'acknowledged',
    (values) => values.acknowledged('ext-1', 'x', 5),
  ],
  [
    'a repeated write is acknowledged and is not in the log',
    'acknowledged',
    (values) => {
      for (const value of ['x', 'y', 'x']) values.invoked(value);
      values.logged(written(1, 'x'));
      values.logged(written(2, 'y'));
      values.acknowledged('ext-1', 'x', 2);
    },
  ],
  [
    'a refused value is in the log',
    'exactly once',
    (values) => {
      values.invoked('x');
      values.refused('x');
      values.logged(written(1, 'x'));
    },
  ],
  [
    'a value that is in the log is refused',
    'exactly once',
    (values) => {
      values.invoked('x');
      values.logged(written(1, 'x'));
      values.refused('x');
    },
  ],
  [
    'a read returns another value than the events before it',
    'catalog and events agree',
    (values) => {
      for (const value of ['x', 'y']) values.invoked(value);
      values.logged(written(1, 'x'));
      values.logged(written(2, 'y'));
      values.read('ext-1', 'x', 2);
    },
  ],
])('%s', (_, rule, run) => {
  run(new ValuesChecker(violations));
  expect(rules()).toEqual([rule]);
});

const transition = (offset: number, Revision: number, Output: string) =>
  event(offset, '', 'critical', { Revision, Output });

test('transitions: each one is in the log once and in order, except one that was lost in a crash', () => {
  const transitions = new TransitionsChecker(violations, 'web-1');
  transitions.observed('first');
  transitions.observed('second');
  transitions.logged(transition(1, 1, 'first'));
  transitions.restarted();
  transitions.observed('second again');
  transitions.logged(transition(2, 2, 'second again'));
  transitions.finish();
  expect([transitions.count, violations.list]).toEqual([3, []]);
});

test.each<[string, string, (transitions: TransitionsChecker) => void]>([
  ['is missing in the log', 'transitions', (transitions) => transitions.finish()],
  [
    'is in the log twice',
    'transitions',
    (transitions) => {
      transitions.logged(transition(1, 1, 'first'));
      transitions.logged(transition(2, 1, 'first'));
    },
  ],
  ['is in the log too early', 'transitions', (transitions) => transitions.logged(transition(1, 2, 'second'))],
  [
    'was saved and is missing after a crash',
    'transitions',
    (transitions) => {
      transitions.saved('first');
      transitions.restarted();
      transitions.finish();
    },
  ],
  [
    'was sent and is lost in a crash',
    'journal',
    (transitions) => {
      transitions.logged(transition(1, 1, 'first'));
      transitions.restarted();
      transitions.logged(transition(2, 1, 'second'));
    },
  ],
])('a transition %s', (_, rule, run) => {
  const transitions = new TransitionsChecker(violations, 'web-1');
  transitions.observed('first');
  transitions.observed('second');
  run(transitions);
  expect(rules()[0]).toBe(rule);
});
