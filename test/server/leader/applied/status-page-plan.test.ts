import { expect, test } from 'vitest';
import { planStatusPage } from '../../../../server/leader/applied/status-page-plan.ts';
import { emptyState } from '../../../../server/state/fsm/state.ts';

const empty = emptyState('log');

test('pruning keeps the page if the request has no status_page', () => {
  expect(
    planStatusPage({ ...empty, appliedStatusPage: '{"title":"Shop"}' }, undefined, true).changes,
  ).toEqual([]);
});

test.each([
  [/^status_page: .*cron_reports/, { cron_reports: true }],
  [/^status_page.groups\[0\].services\[0\]: needs either/, { groups: [{ name: 'Web', services: [{}] }] }],
  [/larger than 256 KiB/, { title: 'x'.repeat(300_000) }],
])('the leader refuses a block with %s', (message, block) => {
  expect(() => planStatusPage(empty, JSON.stringify(block), false)).toThrow(message);
});

test('a notice can have a time with or without a zone', () => {
  const incidents = [{ title: 'Down', start: '2027-01-01T10:00:00Z', end: '2027-01-01 14:15' }];
  expect(planStatusPage(empty, JSON.stringify({ incidents }), false).changes).toHaveLength(1);
});
