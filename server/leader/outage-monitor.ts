/**
 * Detects the start and end of outages, in which a large share of the nodes fails at once (see
 * `server/notify/decide/incidents/outage-guard.ts`), and writes them to the Raft log. Examining the catalog is
 * expensive, so the task normally just counts new failures in the event log. It examines the catalog only
 * when there are enough failures or an outage is ongoing.
 */
import { isExpected } from '../../proto/errors.ts';
import { TimeSlices } from '../../proto/filter/time-slices.ts';
import type { StoredEvent } from '../../proto/rpc/event-page.ts';
import type { Work } from '../../proto/runtime/slices/scheduler.ts';
import { every, idleWhile } from '../../proto/runtime/tasks/tasks.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { EventLog } from '../events/event-log.ts';
import {
  type OutageReport,
  type OutageSettings,
  outageDefaults,
  surveyOutages,
} from '../notify/decide/incidents/outage-guard.ts';
import type { LeaderContext } from './context.ts';

const intervalMs = 1_000;
/**
 * Interval at which all failing nodes are examined, while an outage lasts or new failures keep coming. In
 * between, only the nodes that have failed recently are examined, so that thousands of old failures do not
 * make each new one expensive.
 */
const allNodesMs = 10_000;
const page = { limit: 1_000, bytesMax: 16 * 1024 * 1024 };
/** Number of past events that a new leader reads to find recent failures. */
const eventsBefore = 1_000;
/** Maximum number of node names that the `outage.started` event lists. */
const membersMax = 100;

export function monitorOutages(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, events, notify, state, onChange } = leader;
  /** Offset of the last event that was counted. */
  let position = Math.max(0, events.last - eventsBefore);
  /** Times of the failures within the last `withinMs`, in Unix milliseconds. */
  let failuresWallMs: number[] = [];
  let allNodesWallMs = 0;
  /** The only nodes that can begin an outage now. Null if all failing nodes must be examined. */
  let recentlyFailed: Set<string> | null = null;
  const idle = idleWhile(() => position === events.last && state().outages.size === 0, onChange);
  return every({ clock, signal, intervalMs, idle }, async () => {
    const nowWallMs = clock.wallMs();
    const settings = notify.config()?.outage ?? outageDefaults;
    const { failures, isComplete } = failuresAfter(events, position);
    const addedWallMs = failures.map(({ Time }) => Date.parse(Time));
    const isAllNodesDue = Math.abs(nowWallMs - allNodesWallMs) >= allNodesMs;
    if (isAllNodesDue || !isComplete) recentlyFailed = null;
    for (const { Node } of failures) recentlyFailed?.add(Node);
    position = Math.max(position, events.last);
    failuresWallMs = [...failuresWallMs, ...addedWallMs].filter(
      (wallMs) => wallMs >= nowWallMs - settings.withinMs,
    );
    const mayBegin = addedWallMs.length > 0 && failuresWallMs.length >= settings.min;
    const isLasting = state().outages.size > 0 && isAllNodesDue;
    if (!mayBegin && !isLasting) return;
    if (recentlyFailed === null) allNodesWallMs = nowWallMs;
    const report = await finish(leader, surveyOutages(state(), settings, nowWallMs, recentlyFailed));
    // The start or end of an outage changes which failures count toward the next outage.
    recentlyFailed = report.begun.length + report.ended.length === 0 ? report.recentlyFailed : null;
    await write(leader, report, settings);
  });
}

/**
 * Runs the steps of `surveyOutages`, pausing regularly so that other work can run. It does not use the shared
 * queue of `runSliced`, because an outage wakes all blocking queries, and their reads would delay this
 * function.
 */
async function finish({ clock }: LeaderContext, steps: Work<OutageReport>): Promise<OutageReport> {
  const slices = new TimeSlices(clock);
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
    await propose({ kind: 'outage.end', scope, failing, total });
  }
  for (const { scope, members, total } of begun) {
    await propose({
      kind: 'outage.begin',
      scope,
      members: members.slice(0, membersMax),
      failing: members.length,
      total,
      withinMs,
    });
  }
}

/**
 * Returns the failure events after this offset. `isComplete` is false if some events could not be read from
 * memory.
 */
function failuresAfter(events: EventLog, offset: number): { failures: HealthEvent[]; isComplete: boolean } {
  const failures: HealthEvent[] = [];
  let position = offset;
  while (position < events.last) {
    const found = readPage(events, position);
    if (found.length === 0) return { failures, isComplete: false };
    for (const { event } of found) if (isFailure(event)) failures.push(event);
    position = found.at(-1)!.offset;
  }
  return { failures, isComplete: true };
}

/**
 * Reads the next events from memory. Returns an empty list if they are no longer in memory, because they are
 * old or because thousands of events have followed them.
 */
function readPage(events: EventLog, after: number): readonly StoredEvent[] {
  try {
    return events.readRecent(after, page) ?? [];
  } catch (error) {
    if (!isExpected(error)) throw error;
    return [];
  }
}

function isFailure({ Kind, From, To, Cause }: HealthEvent): boolean {
  if (Kind === 'node.failed') return true;
  return Kind.startsWith('check.') && To === 'critical' && From !== To && Cause !== 'cascade';
}
