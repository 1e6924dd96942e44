/**
 * `rollcall events --since` and `--until`. A stream is read by offsets, so a time is first turned into an
 * offset.
 */
import { InvalidArgumentError } from 'commander';
import { hostZone } from '../../../proto/runtime/host-zone.ts';
import { observedAt } from '../../../proto/schema/event-time.ts';
import { Calendar } from '../../../proto/time/period.ts';
import type { Api } from '../http-api.ts';
import { type Period, type SelectionOptions, searchLog } from './event-client.ts';

const pageEvents = 500;

/** Parser of an option that is a point in time; returns Unix milliseconds. */
export function pointInTime(text: string): number {
  const wallMs = new Calendar(hostZone().name).parse(text, Date.now());
  if (wallMs !== null) return wallMs;
  throw new InvalidArgumentError(
    'It must be a duration such as 1h or 7d, a day such as 2026-11-22, or a time such as 2026-11-22T03:00.',
  );
}

export function isInPeriod(time: string, { since = -Infinity, until = Infinity }: Period): boolean {
  return Date.parse(time) >= since && Date.parse(time) < until;
}

/**
 * Returns the offset after which the log has the selected events of the period, or only the newest `last` of
 * them. Returns 0 if the log must be read from its start.
 */
export async function offsetBefore(
  api: Api,
  options: SelectionOptions & Period & { readonly last?: number },
  signal: AbortSignal,
): Promise<number> {
  const { since, last = Infinity } = options;
  let found = 0;
  let before = 0;
  // The servers select by time. The search cannot end at an older event, because the leader's clock can be
  // set back.
  for await (const { Events, Offset } of searchLog(api, options, pageEvents, { since })) {
    before ||= Offset + 1;
    for (const { Event: event } of Events) {
      if (isInPeriod(observedAt(event), options)) found += 1;
      if (found > last) return event.Offset;
      before = event.Offset;
    }
    if (signal.aborted) return 0;
  }
  // Start at the previous event, so that a gap at the start of the period is reported.
  for await (const { Events } of searchLog(api, {}, 1, { before }))
    if (Events[0] !== undefined) return Events[0].Event.Offset;
  return 0;
}

/** Returns why the log cannot have all events of the period, or '' if it can. */
export async function periodWarning(api: Api, { since, until }: Period): Promise<string> {
  const start = since ?? until;
  if (start === undefined) return '';
  if (since !== undefined && since > Date.now())
    return `--since is in the future: it means ${new Date(since).toISOString()}`;
  // No event is before offset 1, so the answer only tells where the log begins.
  const { Since } = await api.json('/v1/events/search', { before: '1', limit: '1' });
  return Date.parse(Since) > start
    ? `the event log begins at ${Since}, and no longer has earlier events`
    : '';
}
