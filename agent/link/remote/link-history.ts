/**
 * Logs what happens to the connection of a remote agent without flooding the log, and keeps what
 * `rollcall doctor` reports about it.
 */
import type { ExpectedError } from '../../../proto/errors.ts';
import { RemoteDialError } from '../../../proto/remote/network.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';

export interface EndedConnection {
  /** For how long the connection was used. */
  readonly ageMs: number;
  /**
   * Whether the agent gave the connection up because no data arrived. Otherwise the other side, or a proxy,
   * closed it.
   */
  readonly wasSilent: boolean;
  /** When it ended, on the monotonic clock. */
  readonly endedMs: number;
}

/** The same message is logged at most once in this time. */
const repeatMs = 10 * 60_000;
const messagesMax = 32;
const endedMax = 10;

export class LinkHistory {
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** When each kind of message was last logged, oldest first. */
  readonly #loggedMs = new Map<string, number>();
  #ended: readonly EndedConnection[] = [];
  #lastFailure: ExpectedError | null = null;
  #hasWarned = false;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** The most recent connections that have ended, oldest first. */
  get ended(): readonly EndedConnection[] {
    return this.#ended;
  }

  /** The error of the last attempt, if no connection has worked since. */
  get lastFailure(): ExpectedError | null {
    return this.#lastFailure;
  }

  noteFailure(url: string, error: ExpectedError): void {
    this.#lastFailure = error;
    // The details of an error can differ at each attempt, so they are not part of its kind.
    const kind = error instanceof RemoteDialError ? `${error.step} ${error.advice}` : error.code;
    if (this.#log('warn', `${url} ${kind}`, `${error.message} (the agent keeps trying)`))
      this.#hasWarned = true;
  }

  /** Call it when a connection works, whether it is new or has recovered. */
  noteWorking(server: string, url: string): void {
    const text = `connected to server ${server} at ${url}`;
    if (this.#hasWarned) this.#loggedMs.delete(text);
    this.#hasWarned = false;
    this.#lastFailure = null;
    this.#log('info', text, text);
  }

  noteEnded(url: string, ageMs: number, wasSilent: boolean): void {
    this.#ended = [...this.#ended, { ageMs, wasSilent, endedMs: this.#clock.nowMs() }].slice(-endedMax);
    const text = `the connection to ${url} ${wasSilent ? 'has stopped answering' : 'was closed'}`;
    this.#log('info', text, `${text} after ${Math.round(ageMs / 1_000)} s`);
  }

  /** Logs a repeated message only at the level `debug`, and then returns false. */
  #log(level: 'info' | 'warn', kind: string, text: string): boolean {
    const nowMs = this.#clock.nowMs();
    const isNew = nowMs - (this.#loggedMs.get(kind) ?? Number.NEGATIVE_INFINITY) >= repeatMs;
    this.#logger[isNew ? level : 'debug'](text);
    if (!isNew) return false;
    this.#loggedMs.delete(kind);
    this.#loggedMs.set(kind, nowMs);
    const [oldest] = this.#loggedMs.keys();
    if (this.#loggedMs.size > messagesMax) this.#loggedMs.delete(oldest!);
    return true;
  }
}
