/** Reads events in the order in which they happened. */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { observedAt } from '../../../proto/schema/event-time.ts';
import type { GapRecord } from '../../api/client/index.ts';
import type { ApiFoundEvents } from '../../api/http/events/event-routes-schemas.ts';
import type { Api } from '../http-api.ts';
import { type Period, type SelectionOptions, searchLog } from './event-client.ts';

const pageEvents = 1_000;

/** Yields the selected events of the period, or the newest `last` of them, and its gaps. The oldest come first. */
export async function* readTimeline(
  api: Api,
  options: SelectionOptions & Period,
  last: number | undefined,
  signal: AbortSignal,
): AsyncGenerator<Array<HealthEvent | GapRecord>> {
  const { since, until } = options;
  const pages =
    last === undefined
      ? searchLog(api, options, pageEvents, { since, until, timeline: 'oldest' })
      : newest(api, options, last);
  let gaps: GapRecord[] | undefined;
  for await (const { Events, Gaps } of pages) {
    const start = Events.length === last && Events[0] ? Date.parse(observedAt(Events[0].Event)) : since;
    gaps ??= await gapsOf(api, Gaps, { since: start, until });
    yield Events.flatMap(({ Event }) => [
      ...gaps!.splice(0, gaps!.findLastIndex(({ Gap }) => Gap.To < Event.Offset) + 1),
      Event,
    ]);
    if (signal.aborted) return;
  }
  yield gaps ?? [];
}

async function* newest(
  api: Api,
  options: SelectionOptions & Period,
  last: number,
): AsyncGenerator<ApiFoundEvents> {
  const { since, until } = options;
  const events: ApiFoundEvents['Events'][number][] = [];
  for await (const found of searchLog(api, options, Math.min(last || 1, pageEvents), {
    since,
    until,
    timeline: 'newest',
  })) {
    events.push(...found.Events);
    if (events.length < last && found.Before !== 0) continue;
    yield { ...found, Events: events.slice(0, last).reverse() };
    return;
  }
}

/** A gap stands for the time from the event before it until the servers noticed it. */
async function gapsOf(
  api: Api,
  all: ApiFoundEvents['Gaps'],
  { since = -Infinity, until = Infinity }: Period,
) {
  const gaps: GapRecord[] = [];
  for (const { Time = '', ...Gap } of all) {
    if (Date.parse(Time) < since) continue;
    const { Events } = await api.json('/v1/events/search', { before: `${Gap.From}`, limit: '1' });
    if (!Events[0] || Date.parse(Events[0].Event.Time) < until) gaps.push({ Gap });
  }
  return gaps;
}
