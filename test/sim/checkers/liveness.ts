/**
 * An agent that kept running and could exchange messages with a majority of the servers is never logged as
 * failed. One that is gone is logged in time, also while the network has faults.
 */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { explains, isNodeState, type NodeHistory, timeOf } from './node-history.ts';

/**
 * Time to log a host that is gone. Servers that have all restarted elect a leader, and then give the hosts a
 * minute to join.
 */
const loggedMs = 80_000;

/** Why this `node.failed` is false; '' if it is true. */
export function falseFailure({ absences, cutOff }: NodeHistory, event: HealthEvent): string {
  const { Offset, Node } = event;
  const isTrue = [...absences, ...cutOff.list].some((period) => explains(period, event));
  return isTrue
    ? ''
    : `event ${Offset} says that ${Node} failed, but it ran and reached a majority of the servers`;
}

/**
 * The first time at which the log had the host as alive although it was long gone; '' if there is none. Needs
 * all events until now.
 */
export function missedFailure(
  { name, gone }: NodeHistory,
  events: readonly HealthEvent[],
  nowMs: number,
): string {
  for (const { fromMs, untilMs } of gone.list) {
    const dueMs = fromMs + loggedMs;
    if (dueMs > Math.min(untilMs, nowMs)) continue;
    const states = events.filter(({ Node, Kind }) => Node === name && isNodeState(Kind));
    const later = states.filter((event) => timeOf(event) > dueMs && timeOf(event) < untilMs);
    const due = states.findLast((event) => timeOf(event) <= dueMs);
    const alive = [due, ...later].find((event) => event?.To === 'alive');
    if (alive !== undefined)
      return `${name} was gone from ${fromMs / 1_000} s on, but after ${loggedMs / 1_000} s event ${alive.Offset} has it as alive`;
  }
  return '';
}
