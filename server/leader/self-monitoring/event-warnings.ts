/** Warns of events that no server has any more, and of events that only a server that is down may have. */
import { joinNames } from '../../../proto/wording/join-names.ts';
import type { AwaitedEvents } from '../../events/event-log.ts';
import type { WarningDraft } from '../../state/fsm/cluster/server-warnings.ts';
import type { OffsetRange } from '../../state/fsm/offset-gaps.ts';
import { eventsSubject } from '../../state/fsm/problems/servers.ts';
import type { State } from '../../state/fsm/state.ts';
import type { LeaderContext } from '../context.ts';
import { draftOf } from './find-warnings.ts';

/** Nothing brings lost events back, so their warning ends by itself, after somebody has had time to see it. */
const lostWarningMs = 24 * 60 * 60_000;
/** An ordinary restart of a server takes less time. */
const awaitedMs = 60_000;
const listedMax = 5;

export function findEventWarnings(leader: LeaderContext): WarningDraft[] {
  return [...lostWarning(leader), ...awaitedWarning(leader)];
}

function lostWarning(leader: LeaderContext): WarningDraft[] {
  const { events, clock } = leader;
  const lost = events.gaps.filter(({ isLost }) => isLost);
  const recent = lost.filter(({ time = '' }) => clock.wallMs() - Date.parse(time) < lostWarningMs);
  const newest = recent.toSorted((a, b) => Date.parse(a.time!) - Date.parse(b.time!)).at(-1);
  if (newest === undefined) return [];
  // A further loss has another subject, so that it is notified too.
  const { isOpen: _, ...draft } = draftOf(leader, 'disk', `${eventsSubject}lost ${newest.to}`, leader.id);
  const ranges = recent.slice(0, listedMax).map(rangeText).join(', ');
  const output = [
    `The event log has lost events (${ranges}${recent.length > listedMax ? ' and more' : ''}), because a file in data_dir/events was damaged or deleted, and no server has a copy.`,
    'Subscribers get a gap in their place, and then all later events.',
    "The servers' logs name the file. Check that disk. This warning ends after a day.",
  ].join(' ');
  return [{ ...draft, output }];
}

function awaitedWarning(leader: LeaderContext): WarningDraft[] {
  const { awaited } = leader.events;
  const { isOpen, ...draft } = draftOf(leader, 'disk', `${eventsSubject}awaited`, leader.id);
  if (awaited === null || (!isOpen && leader.clock.nowMs() - awaited.sinceMs < awaitedMs)) return [];
  return [{ ...draft, output: awaitedText(leader.state(), awaited) }];
}

export function awaitedText({ catalog }: Readonly<State>, awaited: AwaitedEvents): string {
  const names = joinNames(awaited.servers.map((id) => catalog.nodeById(id)?.name ?? id));
  return [
    `The running servers lack events (${rangeText(awaited)}), for example because a file in data_dir/events was damaged.`,
    `Only ${names} may still have them, and a subscriber that needs them gets no later events meanwhile.`,
    `Start ${names}, with the same version as the leader.`,
    'If a server is gone for good, run `rollcall operator raft remove-peer NAME`, and subscribers get a gap.',
  ].join(' ');
}

function rangeText({ from, to }: OffsetRange): string {
  return from === to ? `${from}` : `${from} to ${to}`;
}
