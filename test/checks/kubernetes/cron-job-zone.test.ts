import { expect, test } from 'vitest';
import { type CronJobRecord, judgeCronJob } from '../../../checks/kubernetes/cron-job.ts';

const minuteMs = 60_000;

/** Runs a CronJob every ten minutes from 9:00 to 17:50 local time. Returns the first time at which it is late. */
function firstLate(offsetHours: number, from: string, stops = '2026-11-26T00:00Z'): string | undefined {
  const cronJob = {
    ...{ id: 'c', title: 'CronJob c', uid: 'u', schedule: '*/10 9-17 * * *', isActive: false },
    ...{ editedMs: 0, scheduledMs: 0, succeededMs: 0, keepsFailuresMs: Infinity },
  };
  let record: CronJobRecord = {};
  for (let nowMs = Date.parse(`${from}Z`); nowMs < Date.parse('2026-11-25T00:00Z'); nowMs += 10 * minuteMs) {
    const hour = new Date(nowMs + offsetHours * 60 * minuteMs).getUTCHours();
    if (hour >= 9 && hour <= 17 && nowMs < Date.parse(stops))
      Object.assign(cronJob, { scheduledMs: nowMs, succeededMs: nowMs + 1_000 });
    const timing = { nowMs: nowMs + minuteMs, limits: { lateJobMs: 15 * minuteMs } };
    const [finding, next] = judgeCronJob(cronJob, [], false, record, timing as never);
    if (finding.status === 'critical') return new Date(nowMs).toISOString().slice(0, 16);
    record = next;
  }
  return undefined;
}

test.each([
  [0, '2026-11-23T12:00'],
  [1, '2026-11-23T12:00'],
  [5.5, '2026-11-23T08:00'],
  [-8, '2026-11-23T20:00'],
])('a CronJob without timeZone that runs %s hours from UTC is never late', (offsetHours, from) => {
  expect(firstLate(offsetHours, from)).toBeUndefined();
});

test('it is late after three periods once it stops', () => {
  expect(firstLate(1, '2026-11-23T08:00', '2026-11-24T12:00Z')).toBe('2026-11-24T12:30');
});
