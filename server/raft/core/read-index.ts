/**
 * Linearizable reads without a log entry (thesis 6.4). The leader records its commit index, confirms that it
 * is still leader by sending a heartbeat to all followers (a round), and then returns the recorded index.
 *
 * The leader numbers the rounds. A response to round n confirms only the reads that arrived before round n
 * was sent. If clients chose the numbers, a number could repeat, and a delayed response could then confirm a
 * later read.
 */
export interface PendingRead {
  readonly context: number;
  /** Log index that must be applied before the read may run. */
  readonly index: number;
  /**
   * Number of the first heartbeat that the leader sends after the read arrived. The read is confirmed when a
   * quorum has answered that heartbeat.
   */
  readonly round: number;
}

/**
 * Tracks the reads that wait at the leader, and the numbered heartbeats (rounds) that confirm them. It also
 * tracks the leader's lease, which is renewed whenever a quorum answers a heartbeat.
 */
export class LeaderReads {
  /** Sequence number of the newest heartbeat that was sent to all followers. */
  round = 0;
  readonly #leaseTicks: number;
  readonly #readsMax: number;
  #confirmedRound = 0;
  /**
   * Tick at which the leader sent the newest heartbeat that a quorum has answered. The lease is counted from
   * this tick.
   */
  #confirmedSinceTicks: number | null = null;
  /**
   * The heartbeats that a quorum has not answered yet, by sequence number (`round`). Only the last heartbeat
   * of each tick is kept, because all heartbeats of one tick have the same send time.
   */
  #unconfirmedRounds: { round: number; readonly sentTicks: number }[] = [];
  #postponed: number[] = [];
  #pending: PendingRead[] = [];

  constructor(limits: { readonly leaseTicks: number; readonly readsMax: number }) {
    this.#leaseTicks = limits.leaseTicks;
    this.#readsMax = limits.readsMax;
  }

  get isFull(): boolean {
    return this.#postponed.length + this.#pending.length >= this.#readsMax;
  }

  /**
   * Whether a read has arrived since the newest heartbeat was sent, so that another heartbeat is needed to
   * confirm it.
   */
  get needsRound(): boolean {
    return this.#pending.length > 0 && this.#pending[this.#pending.length - 1]!.round > this.round;
  }

  /**
   * Holds back a read until the leader has committed an entry of its own term, and so knows the commit index.
   */
  postpone(context: number): void {
    this.#postponed.push(context);
  }

  add(context: number, commit: number): void {
    this.#pending.push({ context, index: commit, round: this.round + 1 });
  }

  addPostponed(commit: number): void {
    for (const context of this.#postponed) this.add(context, commit);
    this.#postponed = [];
  }

  startRound(nowTicks: number): number {
    this.round++;
    // Forget heartbeats that were sent longer ago than the lease lasts, because an answer to them could not
    // renew the lease.
    while (
      this.#unconfirmedRounds[0] !== undefined &&
      nowTicks - this.#unconfirmedRounds[0].sentTicks >= this.#leaseTicks
    )
      this.#unconfirmedRounds.shift();
    const last = this.#unconfirmedRounds[this.#unconfirmedRounds.length - 1];
    if (last?.sentTicks === nowTicks) last.round = this.round;
    else this.#unconfirmedRounds.push({ round: this.round, sentTicks: nowTicks });
    return this.round;
  }

  /**
   * Records that a quorum has answered the heartbeat with this sequence number, and returns the reads that
   * this confirms.
   */
  confirm(round: number): readonly PendingRead[] {
    if (round <= this.#confirmedRound) return [];
    this.#confirmedRound = round;
    while (this.#unconfirmedRounds[0] !== undefined && this.#unconfirmedRounds[0].round <= round) {
      this.#confirmedSinceTicks = this.#unconfirmedRounds.shift()!.sentTicks;
    }
    const ready = this.#pending.findIndex((read) => read.round > round);
    return this.#pending.splice(0, ready === -1 ? this.#pending.length : ready);
  }

  /** Whether a quorum responded so recently that there can be no newer leader. */
  leaseHolds(nowTicks: number): boolean {
    return this.#confirmedSinceTicks !== null && nowTicks - this.#confirmedSinceTicks < this.#leaseTicks;
  }

  /**
   * Ends the lease after the process was paused. No ticks were counted during the pause, so heartbeats from
   * before the pause would seem more recent than they are.
   */
  expireLease(): void {
    this.#confirmedSinceTicks = null;
    this.#unconfirmedRounds = [];
  }

  /**
   * Removes all waiting reads and returns their contexts, so that they can be failed when this server stops
   * being the leader.
   */
  drain(): readonly number[] {
    const failed = [...this.#postponed, ...this.#pending.map(({ context }) => context)];
    this.#postponed = [];
    this.#pending = [];
    return failed;
  }
}
