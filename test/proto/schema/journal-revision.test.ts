import { expect, test } from 'vitest';
import type { JournalRecord } from '../../../proto/schema/journal.ts';
import { revisionBefore } from '../../../proto/schema/journal-revision.ts';

test('a record follows the previous revision, and a lost record the one before the gap', () => {
  const removed: JournalRecord = { kind: 'check.remove', revision: 7, observedAtWallMs: 0, check: 'door' };
  const lost: JournalRecord = { kind: 'lost', revision: 7, observedAtWallMs: 0, count: 3, sinceWallMs: 0 };
  expect(revisionBefore(removed)).toBe(6);
  expect(revisionBefore(lost)).toBe(4);
});
