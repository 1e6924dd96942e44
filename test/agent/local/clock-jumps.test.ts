import { expect, test } from 'vitest';
import { reportClockJumps } from '../../../agent/local/clock-jumps.ts';
import { startTask } from '../../../proto/runtime/tasks/tasks.ts';
import type { JournalDraft } from '../../../proto/schema/journal.ts';
import { silent } from '../../server/fakes.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { VirtualProcess } from '../../sim/machine/process.ts';

test('a jump of the wall clock is recorded once, small corrections are not', async () => {
  const world = new VirtualClock();
  const clock = new VirtualProcess(world);
  const records: JournalDraft[] = [];
  const stop = startTask((signal) =>
    reportClockJumps({ clock, logger: silent, record: (draft) => records.push(draft) }, signal),
  );
  await world.settleFor(60_000);
  clock.wallAheadMs = 2_000;
  await world.settleFor(60_000);
  expect(records).toEqual([]);
  clock.wallAheadMs += 7_200_000;
  await world.settleFor(60_000);
  clock.wallAheadMs = 0;
  await world.settleFor(60_000);
  expect(records).toMatchObject([
    { event: 'agent.clock_jumped', output: 'the wall clock of this host jumped forward by 2 h' },
    { event: 'agent.clock_jumped', output: 'the wall clock of this host jumped backward by 2 h' },
  ]);
  await stop();
});
