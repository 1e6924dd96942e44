import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { downloadEvents, eventsIn } from '../../../../agent/cli/backup/saved-events.ts';
import type { Api } from '../../../../agent/cli/http-api.ts';
import { type Gap, lostGap } from '../../../../server/state/fsm/offset-gaps.ts';

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, at) => from + at);
const isIn = ([from, to]: readonly [number, number], offset: number) => from <= offset && offset <= to;
const gaps = [{ from: 1_501, to: 9_000, reason: 'restored' }];
const lostTime = '2026-01-10T00:00:00.000Z';
const log = { logId: 'log', first: 1, last: 11_500, wallMs: 0, gaps, hours: [] };
const all = [...range(1, 1_500), ...range(9_001, 11_500)];
const Output = 'one\u2028line\n';

interface Server {
  /** `/v1/snapshot/events` has the events after this offset. Default: none, as in the previous release. */
  readonly packsAfter?: number;
  /** Retention has removed the events up to here since the snapshot. */
  readonly trimmedTo?: number;
  /** No running server has these events, so a reader waits at them. */
  readonly missing?: readonly [from: number, to: number];
  /** These events have become a gap since the snapshot. */
  readonly lost?: readonly [from: number, to: number];
  /** The gaps of the snapshot. */
  readonly recorded?: readonly Gap[];
  mayRead?(offset: number): boolean;
  /** The server stops during this request. */
  readonly stopsAt?: number;
  readonly bytesMax?: number;
}

/** Answers like `/v1/events`. The server has written a further event since the snapshot. */
async function saved({
  packsAfter = Infinity,
  trimmedTo = 0,
  missing = [0, 0],
  lost = [0, 0],
  recorded = gaps,
  mayRead = () => true,
  stopsAt = Infinity,
  bytesMax,
}: Server) {
  let requests = 0;
  const download = async (path: string, query: Record<string, string>) => {
    if (path === '/v1/snapshot/events') {
      if (Number(query.after) < packsAfter) throw new Error('not found');
      const events = range(Number(query.after) + 1, Number(query.until)).map((Offset) => ({
        Offset,
        Output,
      }));
      return Readable.from([gzipSync(events.map((event) => `${JSON.stringify(event)}\n`).join(''))]);
    }
    const [after, limit] = [Number(query.after), Number(query.limit)];
    if (++requests > stopsAt) throw new Error('connection refused');
    if (requests === stopsAt) return Readable.from([Buffer.from(`{"Position":${after}}\n`)]);
    if (after < missing[1] && after + limit >= missing[0])
      return Readable.from([Buffer.from(`{"Position":${Math.max(after, missing[0] - 1)}}\n`)]);
    const offsets = [...all, 11_501].filter(
      (offset) => offset > Math.max(after, trimmedTo) && mayRead(offset) && !isIn(lost, offset),
    );
    const records = [
      ...(after > 0 && after < trimmedTo ? [{ Gap: { From: after + 1, To: trimmedTo, Reason: '' } }] : []),
      ...(after < lost[1] ? [{ Gap: { From: Math.max(after + 1, lost[0]), To: lost[1], Reason: '' } }] : []),
      // Evidence may look like a record of a gap.
      ...offsets
        .slice(0, limit)
        .map((Offset) => ({ Offset, Output, Evidence: Offset === 9_500 && { Gap: 1 } })),
      { Position: offsets[limit - 1] ?? 11_501 },
    ];
    return Readable.from(records.map((record) => Buffer.from(`${JSON.stringify(record)}\n`)));
  };
  const json = async () => ({
    Gaps: [
      { From: missing[0], To: missing[1], Reason: '' },
      { From: lost[0], To: lost[1], Reason: '', Time: lostTime },
    ],
  });
  const { bytes, count, ...texts } = await downloadEvents(
    { download, json } as unknown as Api,
    { ...log, gaps: recorded },
    bytesMax,
  );
  const events = await Array.fromAsync(eventsIn(bytes));
  expect(events.filter((event) => event.Output === Output)).toHaveLength(count);
  return { offsets: events.map(({ Offset }) => Offset), ...texts };
}

test.each<[string, Server, number, string]>([
  ['has all, around a gap', {}, 0, ''],
  ['compresses all itself', { packsAfter: 0, stopsAt: 0 }, 0, ''],
  ['compresses only the newer ones, because it has joined later', { packsAfter: 2_000 }, 0, ''],
  ['removes old events meanwhile', { trimmedTo: 700 }, 700, ''],
  ['removes its very first events meanwhile', { trimmedTo: 20 }, 20, ''],
  ['stops', { stopsAt: 3 }, 9_500, '2000 of 4000 events: connection refused'],
  [
    'hides events from the token',
    { mayRead: (offset) => offset % 7 !== 0 },
    11_500,
    '4000 of 4000 events: the token may not read all events',
  ],
])('the events in the backup of a server that %s', async (_, server, after, lacking) => {
  expect(await saved(server)).toEqual({
    offsets: all.filter((offset) => offset > after),
    lacking,
    lost: [],
    note: '',
  });
});

test.each(
  (['missing', 'lost'] as const).flatMap((kind) => [
    [kind, 1, 100] as const,
    [kind, 23, 24] as const,
    [kind, 9_100, 11_000] as const,
    [kind, 11_490, 11_500] as const,
  ]),
)('a backup has all events around the %s events %d to %d, and names them', async (kind, from, to) => {
  expect(await saved({ [kind]: [from, to] })).toEqual({
    offsets: all.filter((offset) => !isIn([from, to], offset)),
    lacking:
      kind === 'lost'
        ? ''
        : `${to - from + 1} of 4000 events: no running server has the events ${from} to ${to}`,
    lost: kind === 'lost' ? [lostGap({ from, to }, lostTime)] : [],
    note: '',
  });
});

test('a loss that the snapshot has is reported as lost, apart from events that are only missing', async () => {
  const gap = lostGap({ from: 23, to: 24 }, lostTime);
  expect(await saved({ recorded: [gap, ...gaps], lost: [23, 24], missing: [50, 59] })).toMatchObject({
    lacking: '10 of 3998 events: no running server has the events 50 to 59',
    lost: [gap],
  });
});

test('the limit of a backup leaves old events out, but does not make it incomplete', async () => {
  const { offsets, lacking, note } = await saved({ bytesMax: 8_000 });
  expect(offsets.length).toBeGreaterThan(0);
  expect(offsets).toEqual(all.slice(-offsets.length));
  expect([lacking, note]).toEqual([
    '',
    expect.stringContaining(`the newest ${offsets.length} of 4000 events`),
  ]);
});
