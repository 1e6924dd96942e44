/**
 * A lock that uses the same key and flags as Consul's Go client, so that `rollcall lock` and `consul lock`
 * exclude each other.
 */

import { messageOf } from '../../../proto/errors.ts';
import { atEnd } from '../../../proto/runtime/closing.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { formatDuration } from '../../../proto/time/duration.ts';
import { HttpError, parseJson } from '../http-api.ts';
import { type KeyApi, type Pair, readKeys, transact } from '../kv/keys.ts';
import { Exit, exitFailed, stripControlChars } from '../terminal.ts';

export interface LockSettings {
  readonly key: string;
  /** Name of the session that holds the lock. */
  readonly name: string;
  readonly ttlMs: number;
  readonly lockDelayMs: number;
}

export interface LockPorts {
  readonly clock: Clock;
  /** Returns an API client whose requests are cancelled by `signal`. */
  api(signal: AbortSignal): KeyApi;
  /** Tells the user why the lock is not acquired yet. */
  onWaiting(reason: string): void;
}

/** The flags that mark a key as a lock: `LockFlagValue` in Consul's Go client. */
const lockFlags = '3304740253564472344';
/**
 * Timeout of each request, because an agent may hang instead of failing. It exceeds the 7 s after which
 * servers report a missing leader.
 */
const requestTimeoutMs = 10_000;
const blockingMsMax = 5_000;
/**
 * Time between attempts to acquire the lock. Polling is needed because the end of a lock delay wakes no
 * blocking query.
 */
const retryMs = 1_000;
const renewalsPerTtl = 5;

export class Lock {
  readonly #settings: LockSettings;
  readonly #ports: LockPorts;
  readonly #closed = new AbortController();
  /** Id of the current session, or '' before the first session is created. */
  #session = '';
  #needsSession = true;

  constructor(settings: LockSettings, ports: LockPorts) {
    this.#settings = settings;
    this.#ports = ports;
    const loop = {
      clock: ports.clock,
      signal: this.#closed.signal,
      intervalMs: settings.ttlMs / renewalsPerTtl,
    };
    // Do not await a renewal, so that a hanging request cannot delay the next one. Errors are ignored because
    // `acquire` and `isHeld` notice when the session has ended.
    void every(loop, () => {
      if (this.#needsSession) return;
      this.#request((api) => api.put(`/v1/session/renew/${this.#session}`)).catch(() => {});
    });
  }

  /**
   * Acquires the lock and resolves with its fencing token, a number that is higher for each new holder.
   * Resolves with null after `timeoutMs` or when the AbortSignal aborts, but tries at least once. Rejects if
   * the first session cannot be created or a request is refused, and retries after other errors.
   */
  async acquire(timeoutMs: number, signal: AbortSignal): Promise<number | null> {
    const { clock, onWaiting } = this.#ports;
    const endMs = clock.nowMs() + timeoutMs;
    const leftMs = () => Math.max(0, endMs - clock.nowMs());
    let held: Pair | undefined;
    for (let isLast = false; !isLast && !signal.aborted;) {
      isLast = leftMs() === 0;
      try {
        held = await this.#request((api) => this.#attempt(api), signal);
        if (held?.Session === this.#session) return held.ModifyIndex;
        if (held !== undefined) {
          onWaiting(`${await this.#describe(held.Session!, signal)} holds it`);
          const query = {
            index: `${held.ModifyIndex}`,
            wait: `${Math.ceil(Math.min(blockingMsMax, leftMs()))}ms`,
          };
          if (leftMs() > 0) await this.#request((api) => readKeys(api, this.#settings.key, query), signal);
          continue;
        }
      } catch (error) {
        if (signal.aborted) break;
        const isRefused = error instanceof HttpError && error.status < 500 && error.status !== 429;
        if (isRefused || this.#session === '') throw error;
        onWaiting(messageOf(error));
      }
      await sleep(clock, Math.min(retryMs, leftMs()), signal);
    }
    return null;
  }

  /**
   * Resolves with true if this session held the lock at some time after the call began, and with false if it
   * has lost the lock. Rejects if that is unknown.
   */
  async isHeld(): Promise<boolean> {
    return (await this.#request((api) => this.#read(api)))?.Session === this.#session;
  }

  /**
   * Frees the key without a lock delay if it is held, and ends the session. Rejects if the agent does not
   * respond.
   */
  async release(): Promise<void> {
    const [Key, Session] = [this.#settings.key, this.#session];
    using _ = atEnd(() => this.#closed.abort());
    if (Session === '') return;
    await this.#request(async (api) => {
      await transact(api, [
        { Verb: 'check-session', Key, Session },
        { Verb: 'delete', Key },
      ]);
      await api.put(`/v1/session/destroy/${Session}`);
    });
  }

  /**
   * Makes one attempt to acquire the lock. Returns the key if any session now holds it, which may be this
   * lock's own session.
   */
  async #attempt(api: KeyApi): Promise<Pair | undefined> {
    const { key: Key, name: Name, ttlMs, lockDelayMs } = this.#settings;
    if (this.#needsSession) {
      const body = JSON.stringify({ Name, TTL: formatDuration(ttlMs), LockDelay: `${lockDelayMs}ms` });
      this.#session = parseJson<{ ID: string }>(await api.put('/v1/session/create', {}, body), api.base).ID;
      this.#needsSession = false;
    }
    // Reading first also detects an earlier attempt that succeeded but whose response was lost.
    const found = await this.#read(api);
    if (found !== undefined && found.Flags !== lockFlags)
      throw new HttpError(409, `${Key} exists and is not a lock; it may belong to a semaphore`);
    if (found?.Session) return found;
    const { pairs, refusal } = await transact(api, [
      found ? { Verb: 'check-index', Key, Index: found.ModifyIndex } : { Verb: 'check-not-exists', Key },
      { Verb: 'lock', Key, Flags: lockFlags, Session: this.#session },
    ]);
    if (refusal.startsWith('Permission denied')) throw new HttpError(403, refusal);
    if (refusal.includes('lock delay')) this.#ports.onWaiting('it is in the lock delay of its last holder');
    this.#needsSession = refusal.startsWith('invalid session');
    return pairs.at(-1);
  }

  /** Describes a session for a message, including its name and node if the token may read them. */
  async #describe(id: string, signal: AbortSignal): Promise<string> {
    const read = async (api: KeyApi) =>
      parseJson<Array<{ Name: string; Node: string }>>(await api.get(`/v1/session/info/${id}`), api.base);
    const [found] = await this.#request(read, signal).catch(() => []);
    return stripControlChars(
      `the session ${id}${found ? ` (${JSON.stringify(found.Name)} on ${found.Node})` : ''}`,
    );
  }

  /**
   * Reads the lock's key. It uses a transaction instead of a GET, because the agent may answer a GET with the
   * shared result of a read that began earlier, which could show a lock that is already lost.
   */
  async #read(api: KeyApi): Promise<Pair | undefined> {
    return (await transact(api, [{ Verb: 'get', Key: this.#settings.key }], { consistent: '' })).pairs[0];
  }

  async #request<T>(send: (api: KeyApi) => Promise<T>, signal = this.#closed.signal): Promise<T> {
    const cancel = new AbortController();
    const answer = send(this.#ports.api(cancel.signal));
    const ended = (wake: () => void) => {
      answer.then(wake, wake);
      return () => {};
    };
    await sleep(this.#ports.clock, requestTimeoutMs, signal, ended);
    cancel.abort(new Exit(exitFailed, 'the response timed out'));
    return answer;
  }
}
