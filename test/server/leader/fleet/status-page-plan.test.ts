import { expect, test } from 'vitest';
import { planStatusPage } from '../../../../server/leader/fleet/status-page-plan.ts';

test('until the upgrade is finalized, a status page is refused, but pruning still works', () => {
  const state = { appliedStatusPage: '', level: 2 };
  expect(() => planStatusPage(state, '{"title":"Shop"}', false)).toThrow('operator finalize-upgrade');
  expect(planStatusPage(state, '{}', true).changes).toEqual([]);
});

test('a time without a zone, which release 1.2 cannot read, needs command level 4', () => {
  const planAt = (level: number, end: string) => () => {
    const incidents = [{ title: 'Down', start: '2027-01-01T10:00:00Z', end }];
    return planStatusPage({ appliedStatusPage: '', level }, JSON.stringify({ incidents }), false);
  };
  expect(planAt(3, '2027-01-01 14:15')).toThrow('operator finalize-upgrade');
  expect(planAt(3, '2027-01-01T14:15:00Z')).not.toThrow();
  expect(planAt(4, '2027-01-01 14:15')).not.toThrow();
});

test('an agent of release 1.1, which cannot export the page, does not prune it', () => {
  expect(
    planStatusPage({ appliedStatusPage: '{"title":"Shop"}', level: 3 }, undefined, true).changes,
  ).toEqual([]);
});

test.each([
  [/^status_page: .*cron_reports/, { cron_reports: true }],
  [/^status_page.groups\[0\].services\[0\]: needs either/, { groups: [{ name: 'Web', services: [{}] }] }],
  [/larger than 256 KiB/, { title: 'x'.repeat(300_000) }],
])('the leader refuses a block with %s', (message, block) => {
  expect(() => planStatusPage({ appliedStatusPage: '', level: 3 }, JSON.stringify(block), false)).toThrow(
    message,
  );
});
