/**
 * Follows the event log, and acknowledges each record when the consumer asks for the next. A subscriber has
 * its cursor as long as its stream is open. So the stream is closed only after the running turn has ended and
 * the servers have stored what was handled.
 */
import { type AgentList, LogChangedError } from './agent-list.ts';
import type { Cursor } from './cursor.ts';
import { follow } from './follow.ts';
import type { ReadPosition } from './position.ts';
import type { Query } from './query.ts';
import { isRewind, type LogRecord } from './records.ts';
import { pause } from './timers.ts';

/** Time that a standby gets to take a cursor that was given back. The leader offers it twice a second. */
const handOverMs = 2_000;

export interface SubscriptionOptions {
  readonly agents: AgentList;
  readonly position: ReadPosition;
  readonly cursor: Cursor | undefined;
  /** Whether the subscriber begins with the open problems, and so must know when it gets the cursor. */
  readonly opens: boolean;
  /** Whether to yield `Position` records. */
  readonly positions: boolean;
  readonly signal: AbortSignal | undefined;
  readonly retryMsMax: number | undefined;
  /** Called with the response headers when a stream is connected. */
  readonly onOpen: (headers: Headers) => void;
}

/**
 * `prepare` runs when reading starts. It is a function so that a method of `Client` can return this generator
 * itself: each further generator around it would slow down every event.
 */
export async function* subscribe(
  prepare: () => SubscriptionOptions,
): AsyncGenerator<LogRecord, void, undefined> {
  const options = prepare();
  const { position, cursor, positions, signal } = options;
  const start = new Start(options);
  while (!signal?.aborted) {
    const stream = new Stream(options, start);
    let isNewLog = false;
    try {
      reading: for (let records = await stream.next(); records; records = await stream.next()) {
        for (const record of records) {
          if (start.isWaitingAfter(record)) continue;
          if (signal?.aborted || cursor?.mayBeLost) break reading;
          const before = position.offset ?? 0;
          if (!position.advance(record)) continue;
          const offset = position.offset ?? 0;
          if (isRewind(record)) {
            cursor?.commits.reset();
            cursor?.commits.begin(offset);
          }
          cursor?.beginTurn(offset);
          if (positions || !('Position' in record)) yield record;
          if (cursor?.turn.isUnfinished && !('Position' in record) && !isRewind(record))
            position.offset = before;
          cursor?.endTurn(position.offset ?? 0);
          if (cursor?.turn.isUnfinished) break reading;
        }
      }
    } catch (error) {
      if (!(error instanceof LogChangedError)) throw error;
      cursor?.commits.reset();
      isNewLog = true;
    } finally {
      await stream.close();
    }
    if (isNewLog) yield position.startNewLog();
    if (cursor?.turn.isUnfinished) {
      cursor.turn.isUnfinished = false;
      await pause(handOverMs, signal);
    }
  }
}

/** Finds the offset at which a subscription starts, if the consumer has not chosen one. */
class Start {
  readonly #options: SubscriptionOptions;
  readonly #isChosen: boolean;
  /**
   * A subscriber that waits for the cursor has no position. With one, the leader would take it for the
   * subscriber that had the cursor before an election.
   */
  #isWaiting: boolean;

  constructor(options: SubscriptionOptions) {
    this.#options = options;
    this.#isChosen = options.position.offset !== undefined;
    this.#isWaiting = options.opens;
  }

  onOpen(headers: Headers): void {
    const offset = headers.get('x-rollcall-offset');
    if (!this.#isWaiting) this.#begin(offset === null ? undefined : Number(offset));
  }

  /** Call this for each record. Returns whether the subscriber still waits for its first takeover. */
  isWaitingAfter(record: LogRecord): boolean {
    if (!this.#isWaiting) return false;
    if ('Position' in record && !record.Takeover) return true;
    this.#begin('Position' in record ? record.Position : undefined);
    this.#isWaiting = false;
    return false;
  }

  #begin(offset: number | undefined): void {
    const { position, cursor } = this.#options;
    position.offset ??= offset;
    cursor?.commits.begin(position.offset ?? 0, !this.#isChosen);
  }
}

/** The stream of records, which reconnects by itself until it is closed. */
class Stream {
  readonly #options: SubscriptionOptions;
  readonly #connection = new AbortController();
  readonly #batches: AsyncGenerator<LogRecord[], void, undefined>;
  #isInterrupted = false;
  #endWait = () => {};

  constructor(options: SubscriptionOptions, start: Start) {
    const { agents, position, cursor, opens, signal, retryMsMax } = options;
    this.#options = options;
    const query = (): Query => (opens ? [...position.query(), ['open', '']] : position.query());
    this.#batches = follow<LogRecord>(agents, '/v1/events/stream', query, {
      signal: this.#connection.signal,
      retryMsMax,
      onOpen: (headers, closed) => {
        options.onOpen(headers);
        start.onOpen(headers);
        // The agent of this stream may still have no leader, so connect again, to the one that has answered.
        void cursor?.watchLeader(closed, this.#interrupt);
      },
    });
    cursor?.holdWith(this.#connection);
    signal?.addEventListener('abort', this.#interrupt);
  }

  /** Waits for more records. Returns undefined if the stream is to be closed. */
  next(): Promise<LogRecord[] | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#isInterrupted) return resolve(undefined);
      this.#endWait = () => resolve(undefined);
      this.#batches.next().then(({ done, value }) => resolve(done ? undefined : value), reject);
    });
  }

  async close(): Promise<void> {
    const { cursor, signal } = this.#options;
    signal?.removeEventListener('abort', this.#interrupt);
    cursor?.turn.stop();
    await cursor?.commits.flush();
    this.#connection.abort();
    await this.#batches.return();
    cursor?.commits.stop();
  }

  readonly #interrupt = (): void => {
    this.#isInterrupted = true;
    this.#endWait();
    // Without a cursor, nothing has to wait for the end of the turn.
    if (this.#options.cursor === undefined) this.#connection.abort();
  };
}
