import { expect, test } from 'vitest';
import { prunedLines } from '../../../../agent/cli/output/pruned.ts';

test.each([
  [['cron_jobs/backup'], 'rollcall remove cron-job backup'],
  [['targets/shop', 'targets/blog'], 'rollcall remove target NAME'],
  [['targets/shop', 'receivers/ops'], 'rollcall remove KIND NAME'],
  [['receivers/ops', 'notify/heartbeat'], 'rollcall remove receiver ops'],
  [['notify/heartbeat'], undefined],
])('after %j is pruned, apply names the command %s', (names, command) => {
  const changes = names
    .map((each) => each.split('/'))
    .map(([Kind, Name]) => ({ Kind, Name, Restorable: true }));
  const [line] = prunedLines(changes as never, false);
  expect(line).toContain('within 7 days');
  expect(/`(.*)`/.exec(line!)?.[1]).toBe(command);
});
