import { expect, test } from 'vitest';
import type { HttpContext } from '../../../../../agent/api/http/context.ts';
import type { SavedPage } from '../../../../../agent/api/http/ui/saved-page.ts';
import { keepPageSaved } from '../../../../../agent/api/http/ui/status-page.ts';
import { valueInMemory } from '../harness.ts';

test('the copy of the page follows the servers without any visitor', async () => {
  const stop = new AbortController();
  const sources = ['{"title":"Shop"}', '{"title":"Bikes"}'];
  const call = async (method: string) => {
    if (method === 'fleet.statusPage') return { source: sources.shift(), timezone: 'UTC' };
    if (sources.length === 0) stop.abort();
    return { announcements: [] };
  };
  let nowMs = 0;
  const after = (delayMs: number, run: () => void) => {
    nowMs += delayMs;
    const immediate = setImmediate(run);
    return { cancel: () => clearImmediate(immediate) };
  };
  const savedPage = valueInMemory<SavedPage>();
  const clock = { nowMs: () => nowMs, wallMs: () => nowMs, after };
  const context = { rpc: { call }, clock, savedPage, config: () => ({ nodeName: 'a', statusPage: null }) };
  await keepPageSaved(context as unknown as HttpContext, stop.signal);
  expect(savedPage.read()?.served?.source).toBe('{"title":"Bikes"}');
});
