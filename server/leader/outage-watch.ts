/**
 * Writes the beginning and the end of outages (`server/notify/suppression/outage-guard.ts`) to the Raft log. It counts new failures in the event log
 * and looks at the catalog only when there are enough of them, or while an outage lasts.
 */
import { isExpected } from '../../proto/errors.ts';
import { TimeSlices } from '../../proto/filter/time-slices.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { every } from '../../proto/tasks.ts';
import type { StoredEvent } from '../events/event-cache.ts';
import type { EventLog } from '../events/event-log.ts';
import {
  type OutageReport,
  type OutageSettings,
  outageDefaults,
  surveyOutages,
} from '../notify/suppression/outage-guard.ts';
import type { LeaderContext } from './context.ts';

const intervalMs = 1_000;
/** Without new failures, a lasting outage is looked at after this time. */
const lastingMs = 10_000;
const page = { limit: 1_000, bytesMax: 16 * 1024 * 1024 };
/** A new leader starts this number of events before the end of the log. */
const eventsBefore = 1_000;
/** Names in the event. */
const membersMax = 100;

export function watchOutages(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, events, notify, state } = leader;
  /** Offset of the last event that was counted. */
  let position = Math.max(0, events.last - eventsBefore);
  /** Times of failures, Unix milliseconds, not older than `withinMs`. */
  let failuresWallMs: number[] = [];
  let surveyedMs = 0;
  return every({ clock, signal, intervalMs }, async () => {
    const nowWallMs = clock.wallMs();
    const settings = notify.config()?.outage ?? outageDefaults;
    const addedWallMs = failureTimesAfter(events, position);
    position = Math.max(position, events.last);
    failuresWallMs = [...failuresWallMs, ...addedWallMs].filter(
      (wallMs) => wallMs >= nowWallMs - settings.withinMs,
    );
    const mayBegin = addedWallMs.length > 0 && failuresWallMs.length >= settings.min;
    const isLasting = state().outages.size > 0 && nowWallMs - surveyedMs >= lastingMs;
    if (!mayBegin && !isLasting) return;
    surveyedMs = nowWallMs;
    await write(leader, await survey(leader, settings, nowWallMs), settings);
  });
}

/** Not with `runSliced`: an outage wakes all watchers, and this must not wait behind their reads. */
async function survey(
  { clock, state }: LeaderContext,
  settings: OutageSettings,
  nowWallMs: number,
): Promise<OutageReport> {
  const slices = new TimeSlices(clock);
  const steps = surveyOutages(state(), settings, nowWallMs);
  for (;;) {
    const step = slices.run(() => steps.next());
    if (step.done) return step.value;
    await slices.next();
  }
}

async function write(
  { propose }: LeaderContext,
  { begun, ended }: OutageReport,
  { withinMs }: OutageSettings,
): Promise<void> {
  for (const { scope, failing, total } of ended) {
    await propose({ kind: 'outage.end', v: 1, scope, failing, total });
  }
  for (const { scope, members, total } of begun) {
    await propose({
      kind: 'outage.begin',
      v: 1,
      scope,
      members: members.slice(0, membersMax),
      failing: members.length,
      total,
      withinMs,
    });
  }
}

/** Unix milliseconds of the failures from this offset to the end of the log. */
function failureTimesAfter(events: EventLog, offset: number): number[] {
  const timesWallMs: number[] = [];
  let position = offset;
  while (position < events.last) {
    const found = readPage(events, position);
    for (const { event } of found) if (isFailure(event)) timesWallMs.push(Date.parse(event.Time));
    position = found.at(-1)?.offset ?? events.last;
  }
  return timesWallMs;
}

/** Events that are no longer in memory are too old. */
function readPage(events: EventLog, after: number): readonly StoredEvent[] {
  try {
    return events.readRecent(after, page) ?? [];
  } catch (error) {
    if (!isExpected(error)) throw error;
    return [];
  }
}

function isFailure({ Kind, To }: HealthEvent): boolean {
  return Kind === 'node.failed' || (Kind.startsWith('check.') && To === 'critical');
}
