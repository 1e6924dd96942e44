import { expect, test } from 'vitest';
import { planStatusPage } from '../../../../server/leader/fleet/status-page-plan.ts';

const empty = { appliedStatusPage: '', statusKeysOfPage: [], customerNotices: new Map() };

test('until the upgrade is finalized, a status page is refused, but pruning still works', () => {
  const state = { ...empty, level: 2 };
  expect(() => planStatusPage(state, '{"title":"Shop"}', false)).toThrow('operator finalize-upgrade');
  expect(planStatusPage(state, '{}', true).changes).toEqual([]);
});

test('a time without a zone, which release 1.2 cannot read, needs command level 4', () => {
  const planAt = (level: number, end: string) => () => {
    const incidents = [{ title: 'Down', start: '2027-01-01T10:00:00Z', end }];
    return planStatusPage({ ...empty, level }, JSON.stringify({ incidents }), false);
  };
  expect(planAt(3, '2027-01-01 14:15')).toThrow('operator finalize-upgrade');
  expect(planAt(3, '2027-01-01T14:15:00Z')).not.toThrow();
  expect(planAt(4, '2027-01-01 14:15')).not.toThrow();
});

test('an agent of release 1.1, which cannot export the page, does not prune it', () => {
  expect(
    planStatusPage({ ...empty, appliedStatusPage: '{"title":"Shop"}', level: 3 }, undefined, true).changes,
  ).toEqual([]);
});

test.each([
  [/^status_page: .*cron_reports/, { cron_reports: true }],
  [/^status_page.groups\[0\].services\[0\]: needs either/, { groups: [{ name: 'Web', services: [{}] }] }],
  [/larger than 256 KiB/, { title: 'x'.repeat(300_000) }],
])('the leader refuses a block with %s', (message, block) => {
  expect(() => planStatusPage({ ...empty, level: 3 }, JSON.stringify(block), false)).toThrow(message);
});

test('before command level 5, the new keys are refused, and --for-page applies the page for a file', () => {
  const state = { ...empty, level: 4 };
  expect(() => planStatusPage(state, '{"description":"Hello"}', false)).toThrow(
    /description.*finalize-upgrade/,
  );
  expect(planStatusPage(state, '{"title":"Shop"}', false, true)).toMatchObject({
    statusKeys: [],
    warnings: [expect.stringContaining('finalize-upgrade')],
  });
});
