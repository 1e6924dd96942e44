/**
 * Compares the events of targets with what happened to the devices behind them. It knows nothing of agents,
 * majorities or assignments.
 */
import type { HealthEvent } from '../../../proto/schema/event.ts';

/** Oldest first. */
export type DeviceChanges = ReadonlyArray<{ readonly atMs: number; readonly isUp: boolean }>;

/** Whether the device was in this state at some moment from `fromMs` to `toMs`. */
export function wasEver(changes: DeviceChanges, isUp: boolean, fromMs: number, toMs: number): boolean {
  return changes.some(
    (change, at) => change.isUp === isUp && change.atMs <= toMs && (changes[at + 1]?.atMs ?? toMs) >= fromMs,
  );
}

/**
 * Why an event that was written at `atMs` is false; '' if the device had that state within the last `lagMs`.
 */
export function falseStatus(
  { Offset, Node, To }: HealthEvent,
  atMs: number,
  changes: DeviceChanges,
  lagMs: number,
): string {
  if (To !== 'passing' && To !== 'critical')
    return `event ${Offset} says that ${Node} is ${To}, although agents were running`;
  if (wasEver(changes, To === 'passing', atMs - lagMs, atMs)) return '';
  return `event ${Offset} says that ${Node} is ${To}, which it has not been for ${lagMs / 1_000} s`;
}

/**
 * What users know of one check of a target: its status, and whether they were told that its agents disagree.
 */
export function toldOf(
  events: readonly HealthEvent[],
  node: string,
  check: string,
): { status: string; hasTie: boolean } {
  const last = (id: string) =>
    events.findLast((event) => event.Kind.startsWith('check.') && event.Node === node && event.Check === id)
      ?.To ?? '';
  return { status: last(check), hasTie: last('_agent_disagreement') !== '' };
}
