import { expect, test } from 'vitest';
import { batchLength } from '../../../proto/schema/batch-ends.ts';
import type { JournalRecord } from '../../../proto/schema/journal.ts';
import { rereadRowsMax } from '../../../server/state/fsm/catalog/journal.ts';
import { checkOf, FsmHarness, put, serviceOf, startMs, turned } from '../../server/fsm-harness.ts';

/** `A` registers a service, `a` a check of that service, and `-` changes the status of the check `c0`. */
function recordsOf(text: string, first = 1): JournalRecord[] {
  return [...text].map((letter, at) => {
    const revision = first + at;
    const serviceId = letter.toUpperCase();
    if (letter === '-') return turned(revision, 'c0', at % 2 ? 'passing' : 'critical');
    if (letter !== serviceId) return put(revision, checkOf(`c${revision}`, { serviceId }));
    return {
      kind: 'service.put',
      revision,
      observedAtWallMs: startMs + revision,
      service: serviceOf(letter),
    };
  });
}

test.each([
  ['-----', 3],
  ['AaBb-', 2],
  ['-ABab', 1],
  ['Aa-a-', 4],
  ['ABC--', 3],
  ['AaBbba', 2],
  ['Aaaaa', undefined],
])('of the records %s, a batch of about 3 and at most 4 takes %s', (text, length) => {
  expect(batchLength(recordsOf(text), 3, 4)).toBe(length);
});

test.each([
  ['completes a registration', '-----A-a-', 8],
  ['ends before the next registration', '-----A-aBb', 8],
  ['also limits the cost of one registration', `A${'-'.repeat(20)}a`, 7],
])('a server that ends a batch early %s', (_, text, applied) => {
  const harness = new FsmHarness();
  const rows = 0.22 * rereadRowsMax;
  harness.journal(
    'web',
    Array.from({ length: rows }, (_, at) => put(at + 1, checkOf(`c${at}`, { status: 'warning' }))),
  );
  expect(harness.journal('web', recordsOf(text, rows + 1)).revision).toBe(rows + applied);
});
