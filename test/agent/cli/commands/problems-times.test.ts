import { expect, test } from 'vitest';
import { formatEntries } from '../../../../agent/cli/commands/problems.ts';
import { plainDisplay } from '../../../../agent/cli/terminal.ts';
import { problem } from '../../ui/problem.ts';

test("a cron job's cause has local time on a terminal, and the full timestamp in a pipe", () => {
  const due = new Date(2020, 2, 1, 4, 20).toISOString().replace('.000', '');
  const problems = [problem({ Output: `The job was due at ${due}.` })];
  expect(formatEntries(problems, { ...plainDisplay, columns: 80 })[0]).toContain('at 2020-03-01 04:20:00.');
  expect(formatEntries(problems, plainDisplay)[0]).toContain(`at ${due}.`);
});
