/** The timeouts for calls to agents were chosen for a LAN. This file lengthens them for remote hosts. */
import type { NodeRow } from '../../../proto/schema/catalog.ts';

/** The time to add to such a timeout. It allows for a round trip of 800 ms and one lost packet. */
export function linkDelayMs(row: NodeRow | undefined): number {
  return row?.remote === undefined ? 0 : 3_000;
}
