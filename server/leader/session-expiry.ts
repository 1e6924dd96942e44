/**
 * Ends sessions that are not renewed. Renewals are not replicated: only the leader knows them, and a new
 * leader gives every session its full time again. Also starts and ends the lock delays and the waits for
 * restarts.
 */

import { isExpected } from '../../proto/errors.ts';
import type { SessionRow } from '../../proto/rpc/rpc.ts';
import { filterSliced, forEachSliced } from '../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../proto/runtime/slices/scheduler.ts';
import { RunningClock } from '../../proto/runtime/tasks/running-time.ts';
import { every, idleWhile, onAbort } from '../../proto/runtime/tasks/tasks.ts';
import { clientIndex } from '../state/fsm/events/skipped-indexes.ts';
import { hasDueWait } from '../state/fsm/kv/sessions.ts';
import { tableIndex } from '../state/fsm/state.ts';
import type { LeaderContext } from './context.ts';

const intervalMs = 200;
/** The most that a pause of this server takes from a session. Renewals cannot be read during a pause. */
const pauseMsMax = 1_000;
/** Maximum number of sessions that one Raft command expires. */
const expiredMax = 1_000;

type Leader = Pick<LeaderContext, 'clock' | 'state' | 'onChange' | 'events' | 'clusterMs' | 'propose'>;

export class SessionExpiry {
  readonly #leader: Leader;
  /**
   * Time of each session's last renewal, by session id. For a session that was never renewed, it is when this
   * leader first saw the session.
   */
  readonly #renewedMs = new Map<string, number>();
  #expiring: { readonly ids: ReadonlySet<string>; readonly written: Promise<unknown> } | null = null;
  readonly #running: RunningClock;
  /** Index of the sessions table when the last event was appended. */
  #seenIndex = 0;

  constructor(leader: Leader, signal: AbortSignal) {
    this.#leader = leader;
    this.#running = new RunningClock(leader.clock, pauseMsMax);
    const idle = idleWhile(() => {
      const { sessions, lockDelays, restarts } = leader.state();
      return sessions.size + lockDelays.size + restarts.size === 0;
    }, leader.onChange);
    void every({ clock: leader.clock, signal, intervalMs, idle }, () => this.#run(signal));
    onAbort(
      signal,
      leader.events.onAppend(() => queueMicrotask(() => void this.#startLockDelays())),
    );
  }

  /**
   * Renews a session, which then lasts at least twice its TTL. Resolves with the session, or with null if it
   * has already ended.
   */
  async renew(id: string): Promise<SessionRow | null> {
    // If the session's expiry is already being written, wait for the outcome, so that the API client is not
    // told that it has more time.
    if (this.#expiring?.ids.has(id)) await this.#expiring.written;
    const session = this.#leader.state().sessions.get(id) ?? null;
    if (session !== null && session.ttlMs > 0) this.#renewedMs.set(id, this.#running.nowMs());
    return session;
  }

  async #run(signal: AbortSignal): Promise<void> {
    const found = await runSliced(this.#leader.clock, this.#findExpired());
    // Look again, because a session may have been renewed between two time slices.
    const nowMs = this.#running.nowMs();
    const ids = found
      .slice(0, expiredMax)
      .filter((session) => this.#isExpired(session, nowMs))
      .map(({ id }) => id);
    if (signal.aborted || (ids.length === 0 && !this.#hasDueWait())) return;
    this.#expiring = { ids: new Set(ids), written: this.#propose(ids) };
    try {
      await this.#expiring.written;
    } finally {
      this.#expiring = null;
    }
  }

  /**
   * Starts new lock delays at once instead of at the next periodic check. Patroni, for example, uses a lock
   * delay of 1 ms and so expects the lock to be free at once. If its attempt is refused, it waits 10 s before
   * it retries.
   */
  async #startLockDelays(): Promise<void> {
    const index = tableIndex(this.#leader.state(), 'sessions');
    if (index === this.#seenIndex) return;
    this.#seenIndex = index;
    try {
      if (this.#hasDueWait()) await this.#propose([]);
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
  }

  #hasDueWait(): boolean {
    const state = this.#leader.state();
    return hasDueWait(state, { term: state.term, clusterMs: this.#leader.clusterMs() });
  }

  #propose(ids: readonly string[]): Promise<unknown> {
    const { state, propose } = this.#leader;
    return propose({ kind: 'session.expire', ids, appliedIndex: clientIndex(state()) });
  }

  *#findExpired(): Work<SessionRow[]> {
    const { state } = this.#leader;
    yield* forEachSliced(
      this.#renewedMs.keys(),
      (id) => state().sessions.has(id) || this.#renewedMs.delete(id),
    );
    const sessions = [...state().sessions.values()];
    const nowMs = this.#running.nowMs();
    return yield* filterSliced(sessions, (session) => {
      if (session.ttlMs > 0 && !this.#renewedMs.has(session.id)) this.#renewedMs.set(session.id, nowMs);
      return this.#isExpired(session, nowMs);
    });
  }

  #isExpired({ id, ttlMs }: SessionRow, nowMs: number): boolean {
    return ttlMs > 0 && nowMs - (this.#renewedMs.get(id) ?? nowMs) >= 2 * ttlMs;
  }
}
