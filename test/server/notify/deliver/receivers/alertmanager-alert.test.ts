import { expect, test } from 'vitest';
import { withKnown } from '../../../../../server/notify/deliver/receivers/alertmanager-alert.ts';

test.each([
  ['own', 1],
  ['other', 0],
])('an alert of the %s incident with a later start leads to %i posted ends', (incident, count) => {
  const labels = { severity: 'critical' };
  const end = {
    labels,
    annotations: { incident: 'own' },
    startsAt: '2026-01-01T10:00:00Z',
    endsAt: '2026-01-01T10:05:00Z',
  };
  const known = { labels, annotations: { incident }, startsAt: '2026-01-01T11:00:00Z' };
  expect(withKnown(end, [known], Date.parse(end.endsAt))).toHaveLength(count);
});
