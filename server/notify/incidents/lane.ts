/** A lane decides which problems share an incident. It has one open incident, and its notifications are sent in order. */

import type { LaneKind } from '../../fsm/tables/notify.ts';
import type { Target } from './routing.ts';

export interface Lane {
  readonly name: string;
  readonly kind: LaneKind;
  /** Of an outage, such as `datacenter dc1`. */
  readonly scope?: string | undefined;
}

export const overflowLane: Lane = { name: '*', kind: 'overflow' };

/** Outages and the overflow contain problems of several routes. */
const sharedTimes = { groupWaitMs: 0, groupIntervalMs: 60_000 };

export function groupTimesOf({ kind }: Lane, target: Target): typeof sharedTimes {
  return kind === 'outage' || kind === 'overflow' ? sharedTimes : target;
}
