/**
 * Serf's snapshot format: the alive members and the Lamport times, to rejoin after a restart. Serf appends a
 * line for each change. An incomplete last line and unknown lines are ignored.
 */
import { isExpected } from '../../../../proto/errors.ts';
import { formatAddress, parseAddress } from '../../../../proto/parse/address.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';

/** The last used time of each Lamport clock; 0 if the clock was never used. */
export interface ClockTimes {
  readonly member: number;
  readonly event: number;
  readonly query: number;
}

export interface SnapshotContent {
  /** Members that were alive at the end of the file, by name. */
  readonly alive: ReadonlyMap<string, Endpoint>;
  readonly clocks: ClockTimes;
}

export function readSnapshot(text: string): SnapshotContent {
  const alive = new Map<string, Endpoint>();
  let clocks = { member: 0, event: 0, query: 0 };
  // Drop whatever follows the last line feed, because that line is incomplete.
  const lines = text.split('\n').slice(0, -1);
  for (const line of lines) {
    const space = line.indexOf(' ');
    const word = space === -1 ? line : line.slice(0, space);
    const rest = space === -1 ? '' : line.slice(space + 1);
    switch (word) {
      case 'alive:':
        readAlive(rest, alive);
        break;
      case 'not-alive:':
        alive.delete(rest);
        break;
      case 'clock:':
        clocks = { ...clocks, member: readTime(rest) };
        break;
      case 'event-clock:':
        clocks = { ...clocks, event: readTime(rest) };
        break;
      case 'query-clock:':
        clocks = { ...clocks, query: readTime(rest) };
        break;
      case 'leave':
        alive.clear();
        clocks = { member: 0, event: 0, query: 0 };
    }
  }
  return { alive, clocks };
}

export function writeSnapshot({ alive, clocks: { member, event, query } }: SnapshotContent): string {
  const members = [...alive].map(([name, endpoint]) => `alive: ${name} ${formatAddress(endpoint)}\n`);
  return `${members.join('')}clock: ${member}\nevent-clock: ${event}\nquery-clock: ${query}\n`;
}

export const leaveLine = 'leave\n';

/**
 * Parses `NAME ADDRESS` from an `alive:` line. The name may contain spaces, so the address starts after the
 * last space.
 */
function readAlive(text: string, into: Map<string, Endpoint>): void {
  const space = text.lastIndexOf(' ');
  if (space <= 0) return;
  try {
    into.set(text.slice(0, space), parseAddress(text.slice(space + 1), 0));
  } catch (error) {
    if (!isExpected(error)) throw error;
  }
}

function readTime(text: string): number {
  const time = Number(text);
  return Number.isSafeInteger(time) && time >= 0 ? time : 0;
}
