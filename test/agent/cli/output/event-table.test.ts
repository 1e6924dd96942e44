import { expect, test } from 'vitest';
import { tableRow } from '../../../../agent/cli/output/event-table.ts';
import { draftEvent } from '../../../../proto/schema/event-draft.ts';

test('a row has the time of observation, marks a late event, and keeps the text of a user in its cell', () => {
  const Output = 'a|b\\| *x* <img> [t](u) `c` @all https://evil.example/a_b :tada: 12:30\nend';
  const draft = draftEvent({ Kind: 'note.added', ObservedAt: '2027-01-05T03:00:00.000Z', Output });
  expect(tableRow({ Schema: 1, Offset: 7, Time: '2027-01-05T03:01:00.000Z', ...draft })).toBe(
    '| 2027-01-05 03:00:00 (reported 1 min late) | 7 | note.added | Somebody noted: a\\|b\\\\\\| \\*x\\* \\<img\\> \\[t\\](u) \\`c\\` `@all` `https://evil.example/a_b` \\:tada: 12:30 end |  |',
  );
});
