import { expect, test } from 'vitest';
import { FsmHarness } from '../../server/fsm-harness.ts';
import { hashOfState, StateChecker } from './state.ts';
import { Violations } from './violations.ts';

test('only states of the same commands have the same hash', () => {
  const [one, other, third] = [new FsmHarness(), new FsmHarness(), new FsmHarness()];
  for (const harness of [one, other]) harness.alive('web-1');
  third.alive('web-2');
  expect(hashOfState(one.fsm)).toBe(hashOfState(other.fsm));
  expect(hashOfState(one.fsm)).not.toBe(hashOfState(third.fsm));
});

test('a server with another state, or another result of an entry, is reported', () => {
  const violations = new Violations();
  const checker = new StateChecker(violations, 1);
  const [one, other] = [new FsmHarness(), new FsmHarness()];
  one.alive('web-1');
  other.alive('web-2');
  checker.compareState('a', one.fsm);
  checker.compareState('b', other.fsm);
  const result = { index: 1, offset: 0, error: null, kind: 'sync' };
  checker.applied('a', 7, { result, events: [], trimmedTo: null, gap: null }, new FsmHarness().fsm);
  checker.applied(
    'b',
    7,
    { result: { ...result, offset: 1 }, events: [], trimmedTo: null, gap: null },
    new FsmHarness().fsm,
  );
  expect(violations.list.map(({ text }) => text)).toEqual([
    'b at entry 1: its state differs from that of another server',
    'b at entry 7: its result differs from that of another server',
  ]);
});

test('only the first ten violations are kept', () => {
  const violations = new Violations();
  for (let n = 0; n < 100; n++) violations.check(n < 50, 'rule', () => `${n}`);
  expect(violations.none).toBe(false);
  expect(violations.list[0]).toEqual({ rule: 'rule', text: '50' });
  expect(violations.list.length).toBeLessThanOrEqual(10);
});
