/**
 * Compares what each `node.recovered` and `node.joined` says about an absence, its reason and its duration,
 * with what happened.
 */

import { keepaliveMs } from '../../../proto/rpc/keepalive.ts';
import type { AbsenceReason } from '../../../proto/schema/absence.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import {
  type Absence,
  earlyMsOf,
  isNodeState,
  type NodeHistory,
  timesOf,
  verdictMs,
} from './node-history.ts';

/** A pause is measured from the next timer of gossip, so up to this much too short. */
const timerMs = 1_000;
/**
 * An agent that finds no server waits up to this long before it starts gossip, and only then is the agent
 * back.
 */
const startMs = 6_000;
/** Agents do not record shorter pauses. */
const pauseMsMin = 2_000 + timerMs;

/**
 * The first return of the node whose evidence is wrong, or is missing although nothing was in the way; '' if
 * there is none.
 */
export function wrongReason(history: NodeHistory, events: readonly HealthEvent[]): string {
  const states = events.filter(({ Node, Kind }) => Node === history.name && isNodeState(Kind));
  for (const [index, event] of states.entries()) {
    if (event.To !== 'alive') continue;
    // A node that was renamed or deregistered joins as a new node, which has not been absent.
    const before = states[index - 1];
    if (before === undefined || (before.Kind === 'node.reaped' && before.Cause !== 'reap')) {
      if (event.Evidence === null) continue;
      return `event ${event.Offset} says ${JSON.stringify(event.Evidence)} about ${history.name}, which is a new node`;
    }
    // A failed node that is then logged as left has one absence, which began with the failure.
    const exit = states.slice(0, index).findLast(({ From }) => From === 'alive');
    if (exit === undefined) continue;
    const [goneMs, returnedMs] = [Math.min(...timesOf(exit)), Math.min(...timesOf(event))];
    const evidence = (event.Evidence ?? {}) as AbsenceEvidence;
    const absences = history.absences.filter(
      ({ fromMs, untilMs }) => fromMs <= returnedMs && untilMs >= goneMs - verdictMs,
    );
    const isClear = absences.length === 1 && !history.disturbed.overlaps(goneMs - 30_000, timesOf(event)[0]!);
    const { Absence, AbsentMs } = evidence;
    // A killed agent counts as gone from the moment at which the servers saw its closed port.
    const isDatedByServers =
      exit.Estimate !== undefined || (exit.Evidence as { Reason?: string } | null)?.Reason === 'refused';
    const isTrue =
      Absence === 'unreachable'
        ? (AbsentMs === undefined || isLastContact(history, returnedMs - AbsentMs, goneMs)) &&
          absences.every((absence) => absence.untilMs < goneMs || isShortPause(absence))
        : AbsentMs === undefined
          ? Absence === undefined || absences.some((absence) => trueReason(absence) === Absence)
          : absences.some((first, at) =>
              absences.slice(at).some((last) => fits(evidence, first, last, history, isDatedByServers)),
            );
    const mayLackDuration = Absence === 'host_crashed' && absences[0]?.isClient;
    if (!isTrue || (AbsentMs === undefined && isClear && !mayLackDuration))
      return `event ${event.Offset} says ${JSON.stringify(evidence)} about ${history.name}, but its absences were ${JSON.stringify(absences)}`;
  }
  return '';
}

/** Whether the servers can have last heard from a node at `atMs`, if they logged its failure at `goneMs`. */
function isLastContact({ disturbed }: NodeHistory, atMs: number, goneMs: number): boolean {
  // An idle connection carries data at least once in two intervals of its keepalive.
  const nextMs = atMs + 2 * keepaliveMs + timerMs;
  return atMs <= goneMs + timerMs && (nextMs >= goneMs || disturbed.overlaps(atMs, nextMs));
}

function isShortPause({ cause, fromMs, untilMs }: Absence): boolean {
  return cause === 'pause' && untilMs - fromMs < pauseMsMin;
}

/** Whether the evidence describes the time from the start of `first` to the end of `last`. */
function fits(
  { Absence, AbsentMs = 0 }: AbsenceEvidence,
  first: Absence,
  last: Absence,
  { cutOff, disturbed }: NodeHistory,
  isDatedByServers: boolean,
): boolean {
  const excessMs = AbsentMs - (last.untilMs - first.fromMs);
  const earlyMs = first.cause === 'kill' ? earlyMsOf(first) : 0;
  // No single reason is true for several absences with different causes.
  // A host that was already cut off when its agent ended was also gone for two causes.
  const hasSeveralCauses = first !== last || cutOff.covers(first.fromMs, first.fromMs);
  const isReasonRight = Absence === trueReason(first) || (Absence === undefined && hasSeveralCauses);
  // An estimate may be the moment at which the servers went down, before they could notice the crash.
  // That also dates the power cut of a client agent if a fault then cost the servers their leader.
  const mayHaveLostLeader =
    first.isClient && first.hasBooted && disturbed.overlaps(first.fromMs, first.fromMs + verdictMs);
  const lateMs = isDatedByServers || mayHaveLostLeader ? verdictMs : timerMs;
  return isReasonRight && excessMs >= -lateMs && excessMs <= earlyMs + startMs;
}

export function trueReason({ cause, hasBooted }: Absence): AbsenceReason | undefined {
  if (cause === 'pause') return 'paused';
  if (cause === 'stop') return hasBooted ? 'host_rebooted' : 'agent_restarted';
  if (!hasBooted) return 'agent_killed';
  return cause === 'kill' ? 'host_crashed' : undefined;
}
