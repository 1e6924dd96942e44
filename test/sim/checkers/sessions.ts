/**
 * What really happened to sessions, compared with what their clients were promised. A session ends only for a
 * reason, a failed check is always one, and nobody gets its keys during the lock delay. All times are those
 * of the simulation, not of a server.
 */
import type { SessionDraft } from '../../../proto/rpc/rpc.ts';
import type { Violations } from './violations.ts';

export interface SessionRecord {
  readonly id: string;
  readonly draft: SessionDraft;
  /** When its client sent the creation, or the last renewal that was acknowledged. */
  renewedMs: number;
  /** Its client has sent a request to destroy it. */
  isDestroyed: boolean;
  /** When the first server applied its end. */
  endedMs: number | null;
  hasFailedCheck: boolean;
}

/** Servers count in whole milliseconds. */
const roundingMs = 2;

export class SessionsChecker {
  readonly #violations: Violations;
  readonly #nowMs: () => number;
  readonly #clockRateMax: number;
  readonly #sessions = new Map<string, SessionRecord>();
  /** By key, until it is acquired again. */
  readonly #delays = new Map<string, SessionRecord>();

  /** `clockRateMax`: the speed of the fastest clock of a leader, which shortens all waits. */
  constructor(violations: Violations, nowMs: () => number, clockRateMax: number) {
    this.#violations = violations;
    this.#nowMs = nowMs;
    this.#clockRateMax = clockRateMax;
  }

  get alive(): SessionRecord[] {
    return [...this.#sessions.values()].filter(({ endedMs }) => endedMs === null);
  }

  get(id: string): SessionRecord {
    return this.#sessions.get(id)!;
  }

  created(id: string, draft: SessionDraft): void {
    const record = {
      id,
      draft,
      renewedMs: -Infinity,
      isDestroyed: false,
      endedMs: null,
      hasFailedCheck: false,
    };
    this.#sessions.set(id, record);
  }

  /** A creation or renewal that was sent at `sentMs` is acknowledged. */
  renewed(id: string, sentMs: number): void {
    const session = this.get(id);
    session.renewedMs = Math.max(session.renewedMs, sentMs);
    this.#checkEnd(session);
  }

  toldEnded(id: string): void {
    const hasEnded = this.get(id).endedMs !== null;
    this.#violations.check(
      hasEnded,
      'session end',
      () => `a client was told that ${id} has ended, but it exists`,
    );
  }

  /** After each entry: whether the session exists, and whether one of its checks has failed. */
  observe(session: SessionRecord, exists: boolean, hasFailedCheck: boolean): void {
    session.hasFailedCheck = hasFailedCheck;
    if (!exists) session.endedMs = this.#nowMs();
    this.#violations.check(
      !exists || !hasFailedCheck,
      'session end',
      () => `${session.id} outlives its check`,
    );
    this.#checkEnd(session);
  }

  /** The session has ended while it held these keys. */
  lost(session: SessionRecord, keys: readonly string[]): void {
    if (session.draft.lockDelayNs > 0) for (const key of keys) this.#delays.set(key, session);
  }

  /** Whether a lock delay may be the reason to refuse this key. */
  mayBeDelayed(key: string): boolean {
    return this.#delays.has(key);
  }

  acquired(key: string): void {
    const last = this.#delays.get(key);
    if (last === undefined) return;
    this.#delays.delete(key);
    const afterMs = this.#nowMs() - last.endedMs!;
    const delayMs = last.draft.lockDelayNs / 1e6;
    this.#violations.check(
      afterMs >= this.#atLeast(delayMs),
      'lock delay',
      () =>
        `${key} was acquired ${afterMs} ms after ${last.id} ended at ${last.endedMs} ms, with a delay of ${delayMs} ms`,
    );
  }

  /** Until when a client that hears nothing more may use the locks of this session. */
  reliableUntilMs(id: string): number {
    const { draft, renewedMs, endedMs, hasFailedCheck } = this.get(id);
    const delayMs = draft.lockDelayNs / 1e6;
    return Math.min(
      draft.ttlMs > 0 ? renewedMs + this.#atLeast(2 * draft.ttlMs + delayMs) : Infinity,
      hasFailedCheck && endedMs !== null ? endedMs + this.#atLeast(delayMs) : Infinity,
    );
  }

  #checkEnd({ id, draft: { ttlMs }, renewedMs, endedMs, isDestroyed, hasFailedCheck }: SessionRecord): void {
    if (endedMs === null || isDestroyed || hasFailedCheck) return;
    this.#violations.check(
      ttlMs > 0 && endedMs - renewedMs >= this.#atLeast(2 * ttlMs),
      'session expiry',
      () =>
        `${id} with a TTL of ${ttlMs} ms ended at ${endedMs} ms, but a renewal sent at ${renewedMs} ms was acknowledged`,
    );
  }

  #atLeast(durationMs: number): number {
    return (durationMs - roundingMs) / this.#clockRateMax;
  }
}
