/**
 * Wakes blocking queries when their result has changed. The server reports new indexes in one stream for each key, which all
 * queries with that key share.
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

type OpenStream<Rows> = (signal: AbortSignal) => AsyncIterable<IndexChange<Rows>>;

interface IndexStream<Rows> {
  readonly changes: Notifier;
  readonly abort: AbortController;
  /** Newest index that the server has reported. */
  index: number;
  /** The result with this index, if the server has sent it. */
  answer?: ReadAnswer<Rows> | undefined;
  idleTimer: Timer | null;
}

export class IndexStreams<Rows> {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #streams = new Map<string, IndexStream<Rows>>();

  constructor({ clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.#clock = clock;
    this.#random = random;
  }

  /**
   * `index` is that of the result which the caller has. Resolves when the result may have a higher one, after `waitMs`, or when `signal`
   * aborts. Resolves to the newer result if the server has just sent it.
   */
  async waitForChange(
    key: string,
    open: OpenStream<Rows>,
    index: number,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<ReadAnswer<Rows> | undefined> {
    const stream = this.#streams.get(key) ?? this.#start(key, open, index);
    if (stream.index > index) return undefined;
    await stream.changes.wait(waitMs, signal);
    if (!stream.changes.hasWaiters) this.#closeLater(key, stream);
    return stream.index > index ? stream.answer : undefined;
  }

  #start(key: string, open: OpenStream<Rows>, index: number): IndexStream<Rows> {
    const stream = {
      changes: new Notifier(this.#clock),
      abort: new AbortController(),
      index,
      idleTimer: null,
    };
    this.#streams.set(key, stream);
    void this.#follow(key, open, stream);
    return stream;
  }

  #closeLater(key: string, stream: IndexStream<Rows>): void {
    if (this.#streams.size > streamsMax) {
      this.#close(key, stream);
      return;
    }
    stream.idleTimer ??= this.#clock.after(idleMs, () => {
      stream.idleTimer = null;
      if (!stream.changes.hasWaiters) this.#close(key, stream);
    });
  }

  #close(key: string, stream: IndexStream<Rows>): void {
    if (this.#streams.get(key) === stream) this.#streams.delete(key);
    stream.abort.abort();
  }

  async #follow(key: string, open: OpenStream<Rows>, stream: IndexStream<Rows>): Promise<void> {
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
