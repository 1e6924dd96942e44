import { expect, test } from 'vitest';
import { exitCommand, lastContact } from '../../../../server/leader/liveness/commands.ts';
import type { RowFacts } from '../../../../server/leader/liveness/facts.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { observed } from './fixtures.ts';

test.each([
  ['a recent contact', 7_000, Infinity, false, 93_000],
  ['an old contact, if all servers have replied', 40_000, Infinity, true, 60_000],
  ['an old contact, if another server may know a later one', 40_000, Infinity, false, undefined],
  ['a contact from long before the node last returned', 60_000, 30_000, true, undefined],
])('the start of an absence after %s', (_, contactAgoMs, rowAgoMs, isComplete, expected) => {
  const answers = [{ server: 's1', result: 'timeout', observation: null, contactAgoMs }] as const;
  const verification = { outcome: 'silent', answers, isComplete } as const;
  const facts = { verification, verifiedAgoMs: 0, reachedAgoMs: Infinity, rowAgoMs, wallMs: 100_000 };
  expect(lastContact(facts).contactWallMs).toBe(expected);
});

test.each([
  ['left', 1, 84_000],
  ['left', 5, 84_000],
  ['failed', 1, 84_000],
  // The node may have refuted this failure.
  ['failed', 5, undefined],
] as const)(
  'the time of a node that had %s in incarnation 1, with %i in the catalog',
  (state, incarnation, expected) => {
    const harness = new FsmHarness();
    harness.alive('web');
    const facts: Partial<RowFacts> = {
      row: { ...harness.fsm.state.catalog.node('web')!, incarnation },
      observations: [observed('web', { state, fromAgoMs: 16_000 })],
      ...{ verification: null, verifiedAgoMs: 0, reachedAgoMs: Infinity, rowAgoMs: 60_000 },
      ...{ leadingMs: 4_000, wallMs: 100_000 },
    };
    const command = exitCommand(facts as RowFacts);
    expect({ observedWallMs: undefined, ...command }).toMatchObject({
      kind: `node.${state}`,
      observedWallMs: expected,
    });
  },
);
