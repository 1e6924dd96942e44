/**
 * Limits the large answers that wait or are being sent. An answer lasts as long as its reader takes, so each
 * reader has its own share of every limit. Otherwise a host that reads slowly would make the reads of other
 * hosts fail.
 */
import { ExpectedError } from '../errors.ts';
import type { Clock } from '../runtime/host.ts';
import { Admission } from '../runtime/slices/admission.ts';

/**
 * Limits how many large answers one reader receives at a time. Each answer counts 1 per 8 MiB, up to 3,
 * toward this limit, because the reader keeps whole answers in memory. For example, two very large answers
 * (3 + 3) leave room for two answers of up to 8 MiB.
 */
const transfersPerReaderMax = 8;
const weightMax = 3;
const bytesPerWeight = 8 * 1024 * 1024;
/**
 * Limits the memory of a follower that relays answers to many hosts. It buffers `answerWindowBytes` of each
 * answer.
 */
const transfersPerConnectionMax = 64;
/** Maximum number of large answers that are waiting or being sent. Each of them keeps its rows in memory. */
const answersPerThreadMax = 1_024;
/** One reader may have this share of the answers that the other readers leave free. */
const readerShare = 1 / 4;
export const answersPerReaderMax = readerShare * answersPerThreadMax;

/**
 * Runs `send` once it is the turn of an answer with this size. Rejects with TOO_MANY_READS if that takes too
 * long.
 */
type Transfer = (bytes: number, send: () => Promise<void>) => Promise<void>;

/**
 * The number of answers by client host, over all its connections. A connection of another kind is a reader by
 * itself.
 */
const answersByReader = new Map<string | AnswerLimits, number>();
let answersOfThread = 0;

/** The limits of one connection. */
export class AnswerLimits {
  readonly #clock: Clock;
  readonly #ofConnection: Admission;
  readonly #byHost = new Map<string, Admission>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#ofConnection = new Admission(clock, transfersPerConnectionMax, answersPerThreadMax);
  }

  /**
   * Counts one answer while `answer` runs. `host` is the client host that reads it, or ''. Rejects with
   * TOO_MANY_READS.
   */
  async run(host: string, answer: (transfer: Transfer) => Promise<void>): Promise<void> {
    const reader = host || this;
    const own = answersByReader.get(reader) ?? 0;
    if (own >= readerShare * (answersPerThreadMax - answersOfThread + own))
      throw new ExpectedError('TOO_MANY_READS');
    count(reader, 1);
    try {
      await answer((bytes, send) => this.#transfer(host, bytes, send));
    } finally {
      count(reader, -1);
    }
  }

  async #transfer(host: string, bytes: number, send: () => Promise<void>): Promise<void> {
    const ofHost =
      this.#byHost.get(host) ?? new Admission(this.#clock, transfersPerReaderMax, answersPerReaderMax);
    this.#byHost.set(host, ofHost);
    try {
      await ofHost.run(Math.min(weightMax, Math.ceil(bytes / bytesPerWeight)), () =>
        this.#ofConnection.run(1, send),
      );
    } finally {
      if (this.#byHost.get(host)?.isIdle) this.#byHost.delete(host);
    }
  }
}

function count(reader: string | AnswerLimits, step: 1 | -1): void {
  const own = (answersByReader.get(reader) ?? 0) + step;
  if (own === 0) answersByReader.delete(reader);
  else answersByReader.set(reader, own);
  answersOfThread += step;
}
