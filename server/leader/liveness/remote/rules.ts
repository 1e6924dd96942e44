/**
 * Decides from the replies of the servers what the leader does about a remote host. Only data from the agent
 * counts. An open connection proves nothing, because a proxy keeps it open after the host has died, and
 * neither does a closed one, because proxies reload.
 */
import type { RemoteRow } from '../../../../proto/schema/catalog.ts';
import type { RemoteContact } from '../../../../proto/schema/rpc/liveness.ts';
import { exitMs } from '../facts.ts';

/** The time in which the other hosts of a silent host's site are pinged, before the silent host fails. */
export function siteWindowMs({ remote }: RemoteRow): number {
  return Math.min(remote.failedAfterMs / 3, 10_000);
}

/**
 * The longest time that busy servers get to accept one agent. On two shared cores, a restart with 10,000
 * agents took 23 ms for each.
 */
const acceptMs = 50;

/**
 * How long a host may be silent. `busyWith` is the number of all remote hosts while the servers are busy
 * accepting agents (see `late-returns.ts`), and otherwise 0.
 */
export function allowedMs({ remote }: RemoteRow, busyWith: number): number {
  return busyWith === 0 ? remote.failedAfterMs : Math.max(3 * remote.failedAfterMs, busyWith * acceptMs);
}

/** How long a host may be silent if it gets extra time, because it may have had no chance to connect. */
export function extendedMs({ remote }: RemoteRow): number {
  return 1.5 * remote.failedAfterMs;
}

/**
 * Whether the time of a silent host is up. `leadingMs` is the time since the election or the last pause of
 * the leader. The link of the host may have returned while there was no leader, so the host then gets half of
 * `failed_after` to connect. That extra time has a limit, or else frequent elections would hide a dead host.
 */
export function isOverdue(row: RemoteRow, silentMs: number, leadingMs: number, busyWith: number): boolean {
  const { failedAfterMs } = row.remote;
  return silentMs >= Math.max(allowedMs(row, busyWith), leadingMs >= failedAfterMs / 2 ? 0 : extendedMs(row));
}

/** Whether the leader writes the count of a silent host to Raft now. `savedMs` is the count that Raft has. */
export function isWorthSaving({ remote }: RemoteRow, silentMs: number, savedMs: number): boolean {
  return silentMs - savedMs >= Math.min(remote.failedAfterMs / 6, 10_000);
}

/**
 * Says what became of the leave that an agent has announced to a server; null if no server knows of one. The
 * leave is `over` if the agent has started or run since. `agoMs` is null if the server has restarted since
 * the leave, so that the agent may have run unnoticed.
 */
export function leaveOf(
  { life }: RemoteRow,
  replies: readonly RemoteContact[],
): { readonly isOver: boolean; readonly agoMs: number | null } | null {
  const agesMs = replies.flatMap(({ leaveAgoMs, leaveLife }) =>
    leaveAgoMs !== undefined && leaveLife === life ? [leaveAgoMs ?? Number.POSITIVE_INFINITY] : [],
  );
  if (agesMs.length === 0) return null;
  const agoMs = Math.min(...agesMs);
  const isOver = replies.some(
    ({ startAgoMs = Number.POSITIVE_INFINITY, contactAgoMs = Number.POSITIVE_INFINITY }) =>
      startAgoMs < agoMs || contactAgoMs + exitMs < agoMs,
  );
  return { isOver, agoMs: Number.isFinite(agoMs) ? agoMs : null };
}
