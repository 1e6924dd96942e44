/**
 * Wakes blocking queries when their result has changed. For each distinct query, the agent opens one RPC
 * stream in which the server reports the result's new indexes. All equal blocking queries share that stream.
 * A stream can go silent without an error, for example on a server that has stopped applying Raft entries.
 * The indexes of all streams are therefore compared with the leader's from time to time.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { IndexChange, ReadAnswer } from '../../../proto/rpc/rpc.ts';
import type { Clock, Random, Timer } from '../../../proto/runtime/host.ts';
import { Notifier, sleep } from '../../../proto/runtime/tasks/notifier.ts';

/**
 * How long a stream stays open without waiting queries, because a client that got an answer usually sends its
 * next query soon.
 */
const idleMs = 10_000;
/**
 * Number of streams above which an idle stream is closed at once, because clients may ask for a new name
 * every time.
 */
const streamsMax = 1_000;
/**
 * Maximum random delay before the queries of a failed stream are repeated, so that not all streams retry at
 * once.
 */
const retryMs = 500;
/**
 * How often the indexes that the streams have reported are compared with the leader's, to detect streams that
 * are stuck.
 */
const compareMs = 10_000;

type OpenStream<Rows> = (signal: AbortSignal) => AsyncIterable<IndexChange<Rows>>;

interface IndexStreamsHost<Query> {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Returns the leader's index for each query, in order. The list is shorter if the leader does not answer.
   */
  leaderVersions(queries: Query[]): Promise<ReadonlyArray<{ readonly index: number }>>;
}

interface IndexStream<Query, Rows> {
  readonly query: Query;
  /** Index of the result on the leader at the last comparison. */
  leaderIndex: number;
  readonly changes: Notifier;
  readonly abort: AbortController;
  /** Newest index that the server has reported. */
  index: number;
  /** The result at `index`, or the changes that lead to it, if the server sent them along with the index. */
  answer?: ReadAnswer<Rows> | undefined;
  idleTimer: Timer | null;
}

export class IndexStreams<Query, Rows> {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #streams = new Map<string, IndexStream<Query, Rows>>();
  readonly #leaderVersions: IndexStreamsHost<Query>['leaderVersions'];
  #compareTimer: Timer | null = null;

  constructor({ clock, random, leaderVersions }: IndexStreamsHost<Query>) {
    this.#leaderVersions = leaderVersions;
    this.#clock = clock;
    this.#random = random;
  }

  /**
   * Waits until the query's result may have an index above `index`, which is the index of the caller's
   * result. It also returns after `waitMs`, or when `signal` aborts. Resolves with the newer result if the
   * server has just sent it, and with undefined otherwise.
   */
  async waitForChange(
    key: string,
    query: Query,
    open: OpenStream<Rows>,
    index: number,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<ReadAnswer<Rows> | undefined> {
    const stream = this.#streams.get(key) ?? this.#start(key, query, open, index);
    if (stream.index > index) return undefined;
    await stream.changes.wait(waitMs, signal);
    if (!stream.changes.hasWaiters) this.#closeLater(key, stream);
    return stream.index > index ? stream.answer : undefined;
  }

  #start(key: string, query: Query, open: OpenStream<Rows>, index: number): IndexStream<Query, Rows> {
    const stream = {
      changes: new Notifier(this.#clock),
      abort: new AbortController(),
      index,
      query,
      leaderIndex: 0,
      idleTimer: null,
    };
    this.#streams.set(key, stream);
    void this.#follow(key, open, stream);
    this.#compareLater();
    return stream;
  }

  #compareLater(): void {
    this.#compareTimer ??= this.#clock.after(compareMs * (1 - this.#random.unit() / 10), async () => {
      await this.#compare();
      this.#compareTimer = null;
      if (this.#streams.size > 0) this.#compareLater();
    });
  }

  async #compare(): Promise<void> {
    const streams = [...this.#streams];
    const versions = await this.#leaderVersions(streams.map(([, { query }]) => query));
    for (const [at, { index }] of versions.entries()) {
      const [key, stream] = streams[at]!;
      // A stream only counts as stuck if it has not even reached the index that the leader had at the
      // previous comparison. The leader's current index proves nothing, because it may still be on its way to
      // this agent.
      const isStuck = stream.index < stream.leaderIndex;
      if (isStuck) this.#close(key, stream);
      stream.leaderIndex = index;
      if (isStuck || stream.index < index) stream.changes.notify();
    }
  }

  #closeLater(key: string, stream: IndexStream<Query, Rows>): void {
    if (this.#streams.size > streamsMax) {
      this.#close(key, stream);
      return;
    }
    stream.idleTimer ??= this.#clock.after(idleMs, () => {
      stream.idleTimer = null;
      if (!stream.changes.hasWaiters) this.#close(key, stream);
    });
  }

  #close(key: string, stream: IndexStream<Query, Rows>): void {
    if (this.#streams.get(key) === stream) this.#streams.delete(key);
    stream.abort.abort();
  }

  async #follow(key: string, open: OpenStream<Rows>, stream: IndexStream<Query, Rows>): Promise<void> {
    const { signal } = stream.abort;
    let delayMs = retryMs;
    try {
      for await (const { index, answer } of open(signal)) {
        stream.answer = answer;
        stream.index = index;
        stream.changes.notify();
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
      // The token that opened the stream was deleted. Retry at once, so that queries with other tokens are
      // not delayed.
      if (error.status === 403) delayMs = 0;
    }
    // The stream has ended, because the server is lost or has no leader. Wake the queries, which are then
    // repeated on the next server, or fail.
    await sleep(this.#clock, this.#random.unit() * delayMs, signal);
    this.#close(key, stream);
    stream.changes.notify();
  }
}
