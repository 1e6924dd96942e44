/**
 * Wakes blocking queries when their result has changed. The server reports new indexes in one stream for each key, which all
 * queries with that key share. A stream can stop without an error, for example on a server that no longer applies entries. So the
 * indexes of all streams are compared with those of the leader from time to time.
 */
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random, Timer } from '../../proto/host.ts';
import { Notifier, sleep } from '../../proto/notifier.ts';
import type { IndexChange, ReadAnswer } from '../../proto/rpc.ts';

/** A stream without waiting queries stays open for this time: a client that got an answer usually waits again. */
const idleMs = 10_000;
/** With more streams than this, one without waiting queries is closed at once: clients may ask for a new name each time. */
const streamsMax = 1_000;
/** After the stream has failed, the queries are repeated within this time, not all at once. */
const retryMs = 500;
/** Interval of the comparison with the leader. */
const compareMs = 10_000;

type OpenStream<Rows> = (signal: AbortSignal) => AsyncIterable<IndexChange<Rows>>;

interface IndexStreamsHost<Query> {
  readonly clock: Clock;
  readonly random: Random;
  /** In the order of the queries; fewer if the leader does not answer. */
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
  /** The result with this index or its changes, if the server has sent it. */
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
   * `index` is that of the result which the caller has. Resolves when the result may have a higher one, after `waitMs`, or when `signal`
   * aborts. Resolves to the newer result if the server has just sent it.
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
      // The newest change may still be on its way, but not the one of the last comparison.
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
      // The token that opened the stream was deleted. Queries with other tokens must not wait for that.
      if (error.status === 403) delayMs = 0;
    }
    // The server is lost or has no leader. The queries are repeated and wait for the next server, or fail.
    await sleep(this.#clock, this.#random.unit() * delayMs, signal);
    this.#close(key, stream);
    stream.changes.notify();
  }
}
