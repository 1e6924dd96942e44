import { expect, test } from 'vitest';
import { lastContact } from '../../../../server/leader/liveness/commands.ts';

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
