import { expect, test } from 'vitest';
import { downloadEvents, eventsIn } from '../../../../agent/cli/backup/saved-events.ts';
import type { Api } from '../../../../agent/cli/http-api.ts';

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, at) => from + at);
const gaps = [{ from: 1_501, to: 9_000, reason: 'restored' }];
const log = { logId: 'log', first: 3, last: 11_500, wallMs: 0, gaps, hours: [] };
const all = [...range(3, 1_500), ...range(9_001, 11_500)];

/** The server has written further events since the snapshot. */
async function saved(read: (offsets: number[]) => number[]) {
  const json = async (_: string, { after, limit }: Record<string, string>) =>
    read([...all, 11_501].filter((offset) => offset > Number(after)))
      .slice(0, Number(limit))
      .map((Offset) => ({ Offset, Output: 'one\u2028line\n' }));
  const { bytes, warning } = await downloadEvents({ json } as unknown as Api, log);
  const offsets: number[] = [];
  for await (const { Offset, Output } of eventsIn(bytes))
    if (Output === 'one\u2028line\n') offsets.push(Offset);
  return { offsets, warning };
}

test('all events up to the snapshot come back in order, around a gap', async () => {
  expect(await saved((offsets) => offsets)).toEqual({ offsets: all, warning: '' });
});

test('old events that the server lacks do not cost the newer ones', async () => {
  const { offsets, warning } = await saved((each) => (each[0]! < 100 ? [] : each));
  expect(offsets).toEqual(all.filter((offset) => offset > 500));
  expect(warning).toContain('only the newest 3500 of 3998 events');
});

test('a token that reads only some events gets a backup without any, and is told', async () => {
  const { offsets, warning } = await saved((each) => each.filter((offset) => offset % 7 !== 0));
  expect(offsets).toEqual([]);
  expect(warning).toContain('the token may not read them all');
});
