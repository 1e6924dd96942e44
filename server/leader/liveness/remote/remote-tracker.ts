/**
 * The leader's notes about one remote host: when a server has heard its agent, and for how long the agent has
 * been silent. All times are on the leader's `RunningClock`, except for `contact.atMs`.
 */
import type { RemoteRow } from '../../../../proto/schema/catalog.ts';
import type { RemoteContact } from '../../../../proto/schema/rpc/liveness.ts';

const never = Number.NEGATIVE_INFINITY;

/**
 * An agent pings after a sixth of `remote.failed_after`, and after 20 s at the latest. After this time, one
 * of its pings is missing.
 */
export function doubtAfterMs({ remote }: RemoteRow): number {
  return Math.min(remote.failedAfterMs / 3, 25_000);
}

/**
 * Up to which times the servers may have heard an agent without the leader knowing, and the agent may have
 * been unable to reach them.
 */
export interface BlindTimes {
  /**
   * The last reply of a server that no longer replies, or the start of a server, which has lost its memory.
   */
  readonly serversMs: number;
  /** The election of this leader, or the end of its last pause. */
  readonly leaderMs: number;
}

export class RemoteTracker {
  /** The row at the last look. Its id, life and state are the same for as long as this tracker is used. */
  row: RemoteRow;
  /** When the leader next asks the servers about the host. */
  askMs = never;
  /** The newest contact that a server has reported. `atMs` is on the monotonic clock. */
  contact: { readonly server: string; readonly atMs: number } | null = null;
  /** Whether no server can have heard the agent after `contact`. Valid while the host is in doubt. */
  isLastContactKnown = false;
  /** The contacts before and after the last doubt that has ended, on the monotonic clock. */
  silence: { readonly fromMs: number; readonly untilMs: number } | null = null;
  /** When the agent said that it leaves, if this leader has logged that. */
  leftMs: number | null = null;
  /**
   * Set if the servers must be told to forget a leave from before this time, because the agent has run since.
   */
  forgetLeaveMs: number | null = null;
  readonly #createdMs: number;
  #heardMs = never;
  /** The contact that ended the last doubt; null if no doubt has ended. */
  #returnedMs: number | null = null;
  /** The earliest time from which the time without contact counts; null while the host is not in doubt. */
  #countFromMs: number | null;

  /** `silentMs` is what earlier leaders have counted. */
  constructor(row: RemoteRow, nowMs: number, silentMs = 0) {
    this.row = row;
    this.#createdMs = nowMs;
    this.#countFromMs = silentMs > 0 ? nowMs - silentMs : null;
  }

  get isInDoubt(): boolean {
    return this.#countFromMs !== null;
  }

  /** The time from the end of the last doubt to the last contact; Infinity if no doubt has ended. */
  get heardForMs(): number {
    return this.#returnedMs === null ? Infinity : this.#heardMs - this.#returnedMs;
  }

  /** Infinity if no server has reported a contact. */
  heardAgoMs(nowMs: number): number {
    return nowMs - this.#heardMs;
  }

  silentMs(nowMs: number): number {
    return nowMs - Math.max(this.#heardMs, this.#countFromMs ?? this.#createdMs);
  }

  /** Takes the reply of one server. `monotonicMs` is the same moment as `nowMs`. */
  noteReply(server: string, { contactAgoMs }: RemoteContact, nowMs: number, monotonicMs: number): void {
    if (contactAgoMs === undefined) return;
    const atMs = monotonicMs - contactAgoMs;
    const fromMs = this.isLastContactKnown ? this.contact?.atMs : undefined;
    if (atMs > (this.contact?.atMs ?? never)) this.contact = { server, atMs };
    this.#heardMs = Math.max(this.#heardMs, nowMs - contactAgoMs);
    if (!this.isInDoubt || this.heardAgoMs(nowMs) >= doubtAfterMs(this.row)) return;
    this.#countFromMs = null;
    this.#returnedMs = this.#heardMs;
    this.silence = fromMs === undefined ? null : { fromMs, untilMs: atMs };
  }

  /**
   * Call this method when the servers have been asked. If none has heard the agent lately, the doubt begins.
   * The agent may have been connected to a server that has stopped since, so the time up to `blind` does not
   * count. During the doubt the servers are asked in every round, and only a contact resets the count. So
   * servers that keep restarting cannot hide a dead host.
   */
  noteAsked(nowMs: number, blind: BlindTimes): void {
    if (this.isInDoubt || this.heardAgoMs(nowMs) < doubtAfterMs(this.row)) return;
    this.#countFromMs = Math.max(this.#createdMs, blind.serversMs, blind.leaderMs);
    this.isLastContactKnown = this.#heardMs > blind.serversMs;
  }
}
