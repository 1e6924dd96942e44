import { expect, test } from 'vitest';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { compileSubscription, requireProblemEnds } from '../../../proto/filter/problem-ends.ts';
import type { EventFilter } from '../../../proto/rpc/rpc.ts';
import { JudgedCluster } from '../../server/notify/decide/subscribers/harness.ts';
import { silenceCommand } from '../../sim/histories/commands.ts';

/** One problem for each sequence of three steps. */
function allHistories() {
  const cluster = new JudgedCluster();
  const steps = ['warning', 'critical', 'silence'] as const;
  for (const history of steps.flatMap((a) => steps.flatMap((b) => steps.map((c) => [a, b, c])))) {
    const node = history.join('-');
    cluster.addCheck(node, 'disk');
    for (const step of [...history, 'passing'] as const) {
      if (step === 'silence') cluster.apply(silenceCommand(node, node, 1_500));
      else cluster.set(node, 'disk', step);
      cluster.wait(1);
    }
  }
  return cluster.log;
}
const log = allHistories();

test.each<Partial<EventFilter>>([
  { statuses: ['critical'] },
  { statuses: ['warning'] },
  { expression: 'To == "critical" and Suppressed == ""' },
  { expression: 'not (To == "passing" or Suppressed == "")' },
  { statuses: ['critical'], expression: 'Node matches "^warning"' },
])('%j gets the ends of exactly those problems of which it has heard', (parts) => {
  const filter = { ...everyEvent, kinds: ['problem.*'], ...parts };
  requireProblemEnds(filter);
  const heard = log.filter(compileSubscription(filter, () => undefined));
  const begun = new Set(heard.filter(({ To }) => To !== 'passing').map(({ Ref, Offset }) => Ref || Offset));
  expect(begun.size).toBeGreaterThan(0);
  expect(heard.filter(({ To }) => To === 'passing').map(({ Ref }) => Ref)).toEqual([...begun]);
});

test.each<[Partial<EventFilter>, string]>([
  [{ kinds: ['alert.opened'] }, 'without alert.resolved'],
  [{ expression: 'Kind != "problem.resolved"' }, 'without problem.resolved'],
  [{ kinds: ['problem.*'], expression: 'not Output contains "timeout"' }, 'Output differs'],
])('%j is refused', (parts, reason) => {
  expect(() => requireProblemEnds({ ...everyEvent, ...parts })).toThrow(reason);
});

test('a filter that selects no beginning may use any field', () => {
  const expression = 'Kind == "check.changed" and Output contains "timeout"';
  expect(() => requireProblemEnds({ ...everyEvent, expression })).not.toThrow();
});

test('the earlier states of a problem share the limit of work with its end, which is delivered at that limit', () => {
  const matches = compileSubscription(
    { ...everyEvent, expression: 'Output matches "a{400}"' },
    () => undefined,
  );
  const Evidence = { Earlier: [{ To: 'warning', Suppressed: '' }] };
  const end = (length: number) =>
    ({ Kind: 'problem.resolved', To: 'passing', Output: 'b'.repeat(length), Evidence }) as never;
  expect([1_900, 2_100, 1_900].map(end).map(matches)).toEqual([false, true, false]);
});
