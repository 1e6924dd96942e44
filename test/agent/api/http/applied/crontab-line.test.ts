import { expect, test } from 'vitest';
import { crontabLine } from '../../../../../agent/api/http/applied/crontab-line.ts';

test.each([
  [{ cron: '0 3\n* * *' }, '0 3 * * *'],
  [{ cron: '30 0 3 * * *' }, 'YOUR_SCHEDULE'],
  [{ everyMs: 900_000 }, '*/15 * * * *'],
  [{ everyMs: 3_600_000 }, '0 * * * *'],
  [{ everyMs: 86_400_000 }, '0 0 * * *'],
  [{ everyMs: 5_400_000 }, 'YOUR_SCHEDULE'],
  [{ everyMs: 30_000 }, 'YOUR_SCHEDULE'],
])('the line for %j begins with %s', (schedule, fields) => {
  expect(crontabLine('a', schedule, 'URL')).toBe(
    `${fields} rollcall cron-jobs run a --url URL -- YOUR_COMMAND`,
  );
});
