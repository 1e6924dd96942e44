import { expect, test } from 'vitest';
import type { HttpContext } from '../../../../../agent/api/http/context.ts';
import { AppliedPageReader } from '../../../../../agent/api/http/ui/applied-page-reader.ts';
import type { SavedPage } from '../../../../../agent/api/http/ui/saved-page.ts';
import { keepPageSaved } from '../../../../../agent/api/http/ui/status-page.ts';
import { type StatusPageConfig, statusPageOf } from '../../../../../agent/config/status-page-config.ts';
import { ExpectedError } from '../../../../../proto/errors.ts';
import { valueInMemory } from '../harness.ts';

const [shop, bikes] = ['{"title":"Shop"}', '{"title":"Bikes"}'];
const figures = { spans: [], days: [], figures: {}, statusSinceWallMs: 0, untilWallMs: 0 };

/** An agent in which time passes only by waiting. `sourceAt` returns null while no server answers. */
function setUp(sourceAt: (nowMs: number) => string | null, statusPage: StatusPageConfig | null = null) {
  const stop = new AbortController();
  let nowMs = 0;
  const call = async (method: string) => {
    const source = sourceAt(nowMs);
    if (source === null) throw new ExpectedError('NO_LEADER');
    if (method === 'fleet.statusPage') return { source, timezone: 'UTC' };
    return { leaderName: 's1', announcements: [], title: 'Shop', ...figures };
  };
  const after = (delayMs: number, run: () => void) => {
    const endMs = nowMs + delayMs;
    const immediate = setImmediate(() => {
      nowMs = Math.max(nowMs, endMs);
      if (nowMs > 25_000) stop.abort();
      run();
    });
    return { cancel: () => clearImmediate(immediate) };
  };
  const savedPage = valueInMemory<SavedPage>();
  const context = {
    rpc: { call },
    clock: { nowMs: () => nowMs, wallMs: () => nowMs, after },
    savedPage,
    config: () => ({ nodeName: 'a', statusPage }),
  } as unknown as HttpContext;
  return { context, savedPage, start: () => keepPageSaved(context, stop.signal) };
}

test('the copy of the page follows the servers without any visitor', async () => {
  const { savedPage, start } = setUp((nowMs) => (nowMs < 15_000 ? shop : bikes));
  await start();
  expect(savedPage.read()?.served?.source).toBe(bikes);
});

test.each(['', shop])(
  'it has the titles of a page in files, also beside the applied block %j',
  async (source) => {
    const inFiles = statusPageOf({ groups: [{ name: 'Web', services: [{ node: 'crm.corp.example' }] }] });
    const { savedPage, start } = setUp(() => source, inFiles);
    await start();
    expect(savedPage.read()?.titles?.files).toEqual([['crm.corp.example', 'Shop']]);
  },
);

test.each([
  [3_000, { source: bikes, isStale: false }],
  [20_000, { source: shop, isStale: true }],
])('if a server answers %i ms after the start, the first visitor gets %j', async (answersMs, expected) => {
  const { context, savedPage, start } = setUp((nowMs) => (nowMs < answersMs ? null : bikes));
  savedPage.write({ served: { source: shop, notices: [] } });
  const [, seen] = await Promise.all([start(), new AppliedPageReader().read(context)]);
  expect(seen).toMatchObject(expected);
});
