import { mkdtempDisposable, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { judgeLoss } from '../../../../agent/cli/backup/lost-events.ts';
import { lostGap } from '../../../../server/state/fsm/offset-gaps.ts';

const day = (number: number) => new Date(Date.UTC(2026, 0, number));
const lostOn = (number: number) => lostGap({ from: number, to: number + 1 }, day(number).toISOString());

test.each<[string, number | null, number[], boolean]>([
  ['is older than the loss', 9, [10], true],
  ['was written between two losses', 15, [10, 20], true],
  ['is older than the loss of older events', 15, [20, 10], true],
  ['is newer than the loss', 11, [10], false],
  ['does not exist', null, [10], false],
  ['is old, but nothing is lost', 1, [], false],
])('the file of a backup %s', async (_, writtenDay, lostDays, isKept) => {
  await using folder = await mkdtempDisposable(`${tmpdir()}/rollcall-`);
  const file = `${folder.path}/nightly.backup`;
  if (writtenDay !== null) {
    await writeFile(file, 'older');
    await utimes(file, day(writtenDay), day(writtenDay));
  }
  const { leftOut, refusal } = await judgeLoss(lostDays.map(lostOn), file);
  expect(refusal).toMatch(isKept ? /nightly\.backup was written before that loss.* Move it away/ : /^$/);
  expect(leftOut).toMatch(lostDays.length > 0 ? /^the events .*10 to 11.*all servers have lost$/ : /^$/);
});

test('a backup to standard output replaces nothing, and names the lost events', async () => {
  expect(await judgeLoss([lostOn(10)], '-')).toEqual({
    leftOut: 'the events 10 to 11, which all servers have lost',
    refusal: '',
  });
});
