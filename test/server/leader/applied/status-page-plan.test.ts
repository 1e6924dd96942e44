import { expect, test } from 'vitest';
import { planStatusPage } from '../../../../server/leader/applied/status-page-plan.ts';

const empty = { appliedStatusPage: '', statusKeysOfPage: [], customerNotices: new Map() };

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

test("the first incident is stored with the cluster's zone, and a stored one does not move", () => {
  const block = JSON.stringify({ incidents: [{ title: 'Slow', start: '2026-11-22 03:00' }] });
  const applied = (appliedStatusPage: string, zone: string) =>
    planStatusPage({ ...empty, appliedStatusPage }, block, true, false, zone);
  const { source } = applied('', 'Europe/Berlin');
  expect(JSON.parse(source).timezone).toBe('Europe/Berlin');
  expect([applied(source, 'Asia/Tokyo').changes, applied(block, 'Asia/Tokyo').changes]).toEqual([[], []]);
});
