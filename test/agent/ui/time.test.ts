import { expect, test } from 'vitest';
import { formatTime, withLocalTimes } from '../../../agent/ui/text/time.ts';

const due = '2026-03-01T04:20:53Z';
const nowWallMs = Date.parse(due);

test.each(['', 'backup: ', 'backup has not run. '])(
  'the time that the servers wrote about a cron job is local after %j, and what the job printed is unchanged',
  (start) => {
    expect(withLocalTimes(`${start}The job was due at ${due}.\nThe job printed ${due}`, nowWallMs)).toBe(
      `${start}The job was due at ${formatTime(nowWallMs, nowWallMs)}.\nThe job printed ${due}`,
    );
  },
);
