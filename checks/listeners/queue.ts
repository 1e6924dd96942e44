/**
 * Decides from the samples of one accept queue whether its connections wait for too long. A healthy program
 * under full load has a queue too, but accepts each connection of one sample before the next sample.
 */

/** A port for one client at a time, such as the monitor of QEMU, has up to two waiting connections. */
export const waitingMin = 3;
const waitMsMax = 60_000;
const growthsMax = 4;
/** Runs that follow each other sooner, as with `rollcall check run`, are one sample. */
const sampleGapMsMin = 10_000;

export interface Queue {
  readonly waiting: number;
  readonly sampledAtMs: number;
  /** In how many samples the queue has grown since a connection was last seen to be accepted. */
  readonly growths: number;
  /** When the queue was first seen with its present length. */
  readonly sameSinceMs: number;
  readonly hasShrunk: boolean;
  /** When each waiting client was first seen. Empty for a Unix socket, whose clients cannot be told apart. */
  readonly seenAtMs: ReadonlyMap<string, number>;
}

export function withSample(
  before: Queue | undefined,
  waiting: number,
  clients: readonly string[],
  nowMs: number,
): Queue {
  const seenAtMs = new Map(clients.map((client) => [client, before?.seenAtMs.get(client) ?? nowMs]));
  const isSoon = before !== undefined && nowMs - before.sampledAtMs < sampleGapMsMin;
  if (isSoon && waiting >= before.waiting) return { ...before, seenAtMs, hasShrunk: false };
  const hasShrunk = waiting < (before?.waiting ?? 0);
  // A client that resets its connection stays in the queue, but is no longer listed. So the list proves
  // something only if it has most of the clients.
  const wereAccepted =
    2 * (before?.seenAtMs.size ?? 0) > (before?.waiting ?? 0) &&
    !clients.some((client) => before?.seenAtMs.has(client));
  const growths = hasShrunk || wereAccepted ? 0 : (before?.growths ?? 0);
  return {
    waiting,
    sampledAtMs: nowMs,
    growths: growths + Number(waiting > (before?.waiting ?? 0)),
    sameSinceMs: waiting === before?.waiting ? before.sameSinceMs : nowMs,
    hasShrunk,
    seenAtMs,
  };
}

/** How long the oldest connection is known to have waited, or null if that is less than a minute. */
export function longestWaitMs({ seenAtMs }: Queue, nowMs: number): number | null {
  let waitMs = 0;
  for (const atMs of seenAtMs.values()) waitMs = Math.max(waitMs, nowMs - atMs);
  return waitMs >= waitMsMax ? waitMs : null;
}

/**
 * Whether at least 3 connections wait, and one of them has waited for a minute, or the queue has grown in four
 * samples without shrinking, or it has been at `limit` for a minute. The kernel lets one more connection wait than the
 * limit says.
 */
export function waitsTooLong(queue: Queue, limit: number, nowMs: number): boolean {
  const staysFull = queue.waiting > limit && nowMs - queue.sameSinceMs >= waitMsMax;
  return (
    queue.waiting >= waitingMin &&
    (longestWaitMs(queue, nowMs) !== null || queue.growths >= growthsMax || staysFull)
  );
}
