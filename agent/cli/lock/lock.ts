/** A lock with the key and the flags of Consul's Go client, so that it excludes `consul lock`. */
import { messageOf } from '../../../proto/errors.ts';
import type { Clock } from '../../../proto/host.ts';
import { sleep } from '../../../proto/notifier.ts';
import { every } from '../../../proto/tasks.ts';
import { formatDuration } from '../../../proto/text/duration.ts';
import { HttpError, parseJson } from '../http-api.ts';
import { type KeyApi, type Pair, readKeys, transact } from '../kv/keys.ts';
import { Exit, exitFailed, stripControlChars } from '../terminal.ts';

export interface LockSettings {
  readonly key: string;
  /** Of the session. */
  readonly name: string;
  readonly ttlMs: number;
  readonly lockDelayMs: number;
}

export interface LockPorts {
  readonly clock: Clock;
  /** The signal cancels the requests. */
  api(signal: AbortSignal): KeyApi;
  /** Tells the user why the lock is not acquired yet. */
  onWaiting(reason: string): void;
}

/** `lockFlagValue` of the Go client. */
const lockFlags = '3304740253564472344';
/** An agent may hang instead of failing. Servers report a missing leader after 7 s. */
const requestTimeoutMs = 10_000;
const blockingMsMax = 5_000;
/** The end of a lock delay wakes no query. */
const retryMs = 1_000;
const renewalsPerTtl = 5;

export class Lock {
  readonly #settings: LockSettings;
  readonly #ports: LockPorts;
  readonly #closed = new AbortController();
  /** '' before the first one. */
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
    // The next renewal does not wait for one that hangs. `acquire` and `isHeld` notice the end of the session.
    void every(loop, () => {
      if (this.#needsSession) return;
      this.#request((api) => api.put(`/v1/session/renew/${this.#session}`)).catch(() => {});
    });
  }

  /**
   * Resolves with the fencing token, or with null after `timeoutMs` or when the signal aborts. Tries at least once. Rejects if the first
   * session cannot be created or a request is not allowed; after other errors it tries again.
   */
  async acquire(timeoutMs: number, signal: AbortSignal): Promise<number | null> {
    const { clock, onWaiting } = this.#ports;
    const endMs = clock.nowMs() + timeoutMs;
    const leftMs = () => Math.max(0, endMs - clock.nowMs());
    let held: Pair | undefined;
    for (let isLast = false; !isLast && !signal.aborted; ) {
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

  /** True: the lock was held at some time after this call began. Rejects if that is unknown. */
  async isHeld(): Promise<boolean> {
    return (await this.#request((api) => this.#read(api)))?.Session === this.#session;
  }

  /** Frees the key without a lock delay if it is held, and ends the session. Rejects if the agent does not respond. */
  async release(): Promise<void> {
    const [Key, Session] = [this.#settings.key, this.#session];
    try {
      if (Session === '') return;
      await this.#request(async (api) => {
        await transact(api, [
          { Verb: 'check-session', Key, Session },
          { Verb: 'delete', Key },
        ]);
        await api.put(`/v1/session/destroy/${Session}`);
      });
    } finally {
      this.#closed.abort();
    }
  }

  /** Returns the key if a session holds it, which may be this one. */
  async #attempt(api: KeyApi): Promise<Pair | undefined> {
    const { key: Key, name: Name, ttlMs, lockDelayMs } = this.#settings;
    if (this.#needsSession) {
      const body = JSON.stringify({ Name, TTL: formatDuration(ttlMs), LockDelay: `${lockDelayMs}ms` });
      this.#session = parseJson<{ ID: string }>(await api.put('/v1/session/create', {}, body), api.base).ID;
      this.#needsSession = false;
    }
    // This also finds an acquisition whose answer was lost.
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

  /** With its name and node, if the token may read them. */
  async #describe(id: string, signal: AbortSignal): Promise<string> {
    const read = async (api: KeyApi) =>
      parseJson<Array<{ Name: string; Node: string }>>(await api.get(`/v1/session/info/${id}`), api.base);
    const [found] = await this.#request(read, signal).catch(() => []);
    return stripControlChars(
      `the session ${id}${found ? ` (${JSON.stringify(found.Name)} on ${found.Node})` : ''}`,
    );
  }

  /** A transaction, because an agent may answer a GET with the result of a call that began earlier. */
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
