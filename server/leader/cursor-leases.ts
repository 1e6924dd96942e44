/**
 * Gives each cursor to one subscriber at a time, and stores acknowledged offsets.
 *
 * Only the leader knows which subscriber holds a cursor. After an election the subscribers connect to the new
 * leader. Acknowledged offsets are written to the Raft log at most once a second per cursor, because a
 * subscriber may acknowledge every event.
 */

import { ExpectedError } from '../../proto/errors.ts';
import type { CursorStatus } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { onAbort } from '../../proto/runtime/tasks/tasks.ts';
import { movesCursor } from '../state/fsm/events/cursors.ts';
import { countEvents } from '../state/fsm/offset-gaps.ts';
import type { LeaderContext } from './context.ts';
import { CursorProgress } from './cursor-progress.ts';

type CursorLeasesPorts = Pick<LeaderContext, 'clock' | 'state' | 'propose'>;

/**
 * How long a subscriber may go without accepting or acknowledging pending events. After that, a waiting
 * subscriber can take over its cursor.
 */
const idleMsMax = 10_000;
/** Interval at which a waiting subscriber tries again to claim the cursor. */
const retryMs = 500;
/**
 * `returnAfterElectionMs` is how long a cursor stays reserved for its previous subscriber after an election.
 * `returnMs` is the same after that subscriber's connection broke. In both cases the subscriber is about to
 * reconnect, and may still be processing an event.
 */
const returnAfterElectionMs = 800;
const returnMs = 400;
const recentMs = 30_000;
/** Minimum time between two Raft writes of the same cursor. */
const writeEveryMs = 1_000;

/**
 * One subscriber's right to read with a cursor. The event stream tells the lease what it delivers and when
 * the subscriber has accepted it, so that the lease can detect a subscriber that no longer responds (a silent
 * subscriber).
 *
 * A frozen process can appear to accept events for a long time, because they fit into its socket buffer. So a
 * subscriber also counts as silent when it used to acknowledge events and has stopped. This rule does not
 * apply to subscribers that have never acknowledged anything, since they might not use acknowledgements at
 * all.
 */
export class CursorLease {
  readonly progress = new CursorProgress();
  readonly #clock: Clock;
  #deliveredMs: number | null = null;
  /**
   * Offset of the last delivered event. `#unacknowledgedSinceMs` below is the time since which the subscriber
   * has had unacknowledged events.
   */
  #deliveredOffset = 0;
  #unacknowledgedSinceMs: number | null = null;
  /** The last acknowledgement; null before the first. */
  #acknowledged: { readonly offset: number; readonly atMs: number } | null = null;
  #revoked: ExpectedError | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Notes that the stream is sending a message to the subscriber. `offset` is given if the message is an
   * event. Throws if another subscriber has taken the cursor.
   */
  deliver(offset?: number): void {
    if (this.#revoked !== null) throw this.#revoked;
    this.#deliveredMs = this.#clock.nowMs();
    if (offset === undefined) return;
    this.#deliveredOffset = offset;
    this.#unacknowledgedSinceMs ??= this.#deliveredMs;
  }

  /**
   * Notes that the subscriber has accepted the last message of the stream. Throws if another subscriber has
   * taken the cursor.
   */
  accepted(): void {
    this.#deliveredMs = null;
    if (this.#revoked !== null) throw this.#revoked;
  }

  /** Records that the subscriber has acknowledged the events up to this offset. */
  acknowledge(offset: number): void {
    if (offset < (this.#acknowledged?.offset ?? 0)) return;
    this.#acknowledged = { offset, atMs: this.#clock.nowMs() };
    if (offset >= this.#deliveredOffset) this.#unacknowledgedSinceMs = null;
  }

  get isSilent(): boolean {
    const lastAcknowledgedMs = this.#acknowledged?.atMs ?? Number.NEGATIVE_INFINITY;
    const isOver = (sinceMs: number) =>
      this.#clock.nowMs() - Math.max(sinceMs, lastAcknowledgedMs) >= idleMsMax;
    // Any acknowledgement counts as a sign of life. A subscriber that works on one event for a long time
    // accepts nothing new, but repeats its last acknowledgement.
    if (this.#deliveredMs !== null && isOver(this.#deliveredMs)) return true;
    return (
      this.#acknowledged !== null &&
      this.#unacknowledgedSinceMs !== null &&
      isOver(this.#unacknowledgedSinceMs)
    );
  }

  /** Whether delivered events are unacknowledged. */
  get hasUnacknowledged(): boolean {
    return this.#unacknowledgedSinceMs !== null;
  }

  revoke(error: ExpectedError): void {
    this.#revoked ??= error;
  }
}

interface PendingWrite {
  offset: number;
  readonly settled: Promise<void>;
}

export class CursorLeases {
  readonly #ports: CursorLeasesPorts;
  readonly #leases = new Map<string, CursorLease>();
  /**
   * The progress of each cursor's previous lease. It is kept because a subscriber may connect only now and
   * then.
   */
  readonly #progress = new Map<string, CursorProgress>();
  readonly #pendingWrites = new Map<string, PendingWrite>();
  readonly #writtenMs = new Map<string, number>();
  /**
   * Time until which all cursors are reserved for their previous subscribers after an election.
   * `#reservedUntilMs` below holds such a time for individual cursors.
   */
  #allReservedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #reservedUntilMs = new Map<string, number>();

  constructor(ports: CursorLeasesPorts) {
    this.#ports = ports;
  }

  /** Runs until `signal` aborts at the end of the term. */
  start(signal: AbortSignal): void {
    this.#allReservedUntilMs = this.#ports.clock.nowMs() + returnAfterElectionMs;
    onAbort(signal, () => this.#stop());
  }

  #stop(): void {
    for (const lease of this.#leases.values()) lease.revoke(new ExpectedError('NOT_LEADER'));
    this.#leases.clear();
    this.#progress.clear();
    this.#writtenMs.clear();
    this.#reservedUntilMs.clear();
    this.#allReservedUntilMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Waits until no other subscriber holds the cursor, and resolves with the lease, or with null if the
   * subscriber disconnects first. `after` is the last offset that a reconnecting subscriber has seen, and
   * null for a new subscriber.
   */
  async claim(cursor: string, signal: AbortSignal, after: number | null = null): Promise<CursorLease | null> {
    for (;;) {
      const held = this.#leases.get(cursor);
      if (signal.aborted) return null;
      if (held?.isSilent || (held === undefined && !this.#isReservedForAnother(cursor, after))) {
        held?.revoke(new ExpectedError('BUSY', `another subscriber has taken the cursor ${cursor}`));
        const lease = new CursorLease(this.#ports.clock);
        this.#leases.set(cursor, lease);
        this.#reservedUntilMs.delete(cursor);
        return lease;
      }
      await new Promise<void>((resolve) => this.#ports.clock.after(retryMs, resolve));
    }
  }

  release(cursor: string, lease: CursorLease): void {
    if (this.#leases.get(cursor) !== lease) return;
    this.#leases.delete(cursor);
    if (this.#ports.state().cursors.has(cursor)) this.#progress.set(cursor, lease.progress);
    if (lease.hasUnacknowledged) this.#reservedUntilMs.set(cursor, this.#ports.clock.nowMs() + returnMs);
  }

  #isReservedForAnother(cursor: string, after: number | null): boolean {
    const known = this.#ports.state().cursors.get(cursor);
    if (known === undefined || (after !== null && after >= known.offset)) return false;
    const reservedUntilMs = this.#reservedUntilMs.get(cursor) ?? Number.NEGATIVE_INFINITY;
    return this.#ports.clock.nowMs() < Math.max(this.#allReservedUntilMs, reservedUntilMs);
  }

  /**
   * Returns the stored offset of a cursor. A new cursor is first stored with the offset `start`, before its
   * subscriber reads anything. A cursor counts as new while its subscriber handles the open problems.
   * With `opens`, the subscriber begins with those problems, and stores the cursor itself.
   */
  async begin(name: string, start: number, opens = false): Promise<number> {
    const known = this.#ports.state().cursors.get(name);
    if (opens || known?.pendingProblems === 0) return known?.offset ?? start;
    await this.#ports.propose({ kind: 'cursor.put', name, offset: start });
    return start;
  }

  /**
   * Stores an acknowledged offset, and resolves when it is in the Raft log. Acknowledgements that arrive
   * within one second are written together. `pendingProblems` is the number of open problems that a new
   * subscriber has yet to handle.
   */
  async acknowledge(cursor: string, offset: number, pendingProblems = 0): Promise<void> {
    const { state, clock } = this.#ports;
    const { last } = state().events;
    if (offset > last) {
      throw new ExpectedError('OFFSET_FUTURE', `offset ${offset} is after the last event, ${last}`);
    }
    this.#leases.get(cursor)?.acknowledge(offset);
    // Write nothing to Raft if the cursor is already at this offset or beyond. A repeated acknowledgement
    // only shows that the subscriber is alive.
    if (!movesCursor(state().cursors.get(cursor), offset, pendingProblems)) return;
    if (pendingProblems > 0) {
      await this.#ports.propose({ kind: 'cursor.put', name: cursor, offset, pendingProblems });
      return;
    }
    const waiting = this.#pendingWrites.get(cursor);
    if (waiting !== undefined) {
      waiting.offset = Math.max(waiting.offset, offset);
      return waiting.settled;
    }
    const dueMs = (this.#writtenMs.get(cursor) ?? Number.NEGATIVE_INFINITY) + writeEveryMs;
    const waitMs = Math.max(0, dueMs - clock.nowMs());
    const settled = new Promise<void>((resolve) => clock.after(waitMs, resolve)).then(() =>
      this.#write(cursor),
    );
    this.#pendingWrites.set(cursor, { offset, settled });
    return settled;
  }

  /**
   * Sets how long an event may wait for the cursor before the leader warns; null for never. Rejects with
   * NOT_FOUND.
   */
  async configure(name: string, warnAfterMs: number | null): Promise<void> {
    if (this.#ports.state().cursors.get(name)?.warnAfterMs === warnAfterMs) return;
    await this.#ports.propose({ kind: 'cursor.configure', name, warnAfterMs });
  }

  async remove(name: string): Promise<void> {
    await this.#ports.propose({ kind: 'cursor.remove', name });
    for (const byName of [this.#progress, this.#writtenMs, this.#reservedUntilMs]) byName.delete(name);
  }

  /** Whether a subscriber reads with the cursor now. */
  isTaken(name: string): boolean {
    return this.#leases.has(name);
  }

  /**
   * Whether a subscriber reads with the cursor, or has just left it with unacknowledged events. A subscriber
   * that is stuck does so after five minutes, which is also when the leader warns by default.
   */
  wasTakenRecently(name: string): boolean {
    const leftMs = this.#reservedUntilMs.get(name) ?? Number.NEGATIVE_INFINITY;
    return this.isTaken(name) || this.#ports.clock.nowMs() - leftMs < recentMs;
  }

  /**
   * See `CursorProgress.doneOffset`. Returns `acknowledged` if no subscriber has read with the cursor in this
   * term.
   */
  doneOffset(name: string, acknowledged: number): number {
    const progress = this.#leases.get(name)?.progress ?? this.#progress.get(name);
    return progress?.doneOffset(acknowledged) ?? acknowledged;
  }

  /** Returns all cursors, or the one with the name `only`. */
  list(only?: string): CursorStatus[] {
    const { cursors, events } = this.#ports.state();
    const rows =
      only === undefined ? [...cursors] : cursors.has(only) ? [[only, cursors.get(only)!] as const] : [];
    return rows.map(([name, { offset, warnAfterMs, pendingProblems }]) => ({
      name,
      offset,
      lag: countEvents(events.gaps, offset + 1, events.last),
      taken: this.isTaken(name),
      warnAfterMs,
      pendingProblems,
    }));
  }

  async #write(cursor: string): Promise<void> {
    const { offset } = this.#pendingWrites.get(cursor)!;
    this.#pendingWrites.delete(cursor);
    this.#writtenMs.set(cursor, this.#ports.clock.nowMs());
    await this.#ports.propose({ kind: 'cursor.put', name: cursor, offset });
  }
}
