/**
 * Keeps the catalog in line with this agent. Each change is in the journal and is sent at once, in order, until the servers
 * have acknowledged it. At intervals, and after each connection to a server, everything is compared. This repairs what the
 * journal does not cover: an entry that an API client deleted, a catalog that was restored from an old snapshot. The digests are
 * compared first; services and checks are sent, and cost a Raft entry, only when the digests differ.
 *
 *     journal has records ──▶ send a batch ──▶ acknowledged: next batch
 *     journal is empty and a comparison is due ──▶ compare
 *     either fails ──▶ retry after a growing delay, or after the next connection
 *
 * There is one request at a time: a comparison that overtook a batch would set the catalog back for a moment.
 */

import { ExpectedError, isExpected, retryAfterMsOf } from '../../proto/errors.ts';
import type { Clock, Random, Timer } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { OwnCheck, OwnService } from '../../proto/schema/catalog.ts';
import type { AgentIdentity, JournalRecord } from '../../proto/schema/journal.ts';
import { revisionBefore } from '../../proto/schema/journal-revision.ts';
import { hashRows } from '../../proto/schema/rows-digest.ts';
import { compareIntervalMs, scaleFactor } from '../../proto/sync-interval.ts';
import { Backoff } from '../../proto/tasks.ts';
import { BatchSender, isInvalid, type RefusedRecord } from './batch-sender.ts';
import type { Journal } from './journal.ts';

/** Records in a batch; about a megabyte when all outputs are at their limit. */
export const batchRecordsMax = 256;
/** Characters of each output in a comparison that is too large with the whole outputs. */
const shortOutputLength = 200;
const retryMsMin = 250;
const retryMsMax = 15_000;
/** These take 8 s or more, which is longer than a join or an election. */
const failuresBeforeWarning = 6;
/** The comparison after a connection waits a random part of this, so that not all agents ask a new server at once. */
const reconnectSpreadMs = 3_000;
/** Delay of the next comparison after one that found a difference; doubled each time there is a difference again. */
const verifyMs = 3_000;

export interface AntiEntropyPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly rpc: Rpc;
  readonly journal: Pick<
    Journal,
    'id' | 'lastRevision' | 'length' | 'pending' | 'ageMs' | 'acknowledge' | 'onAppend'
  >;
  readonly state: { ownServices(): readonly OwnService[]; ownChecks(): readonly OwnCheck[] };
  readonly logger: Logger;
  readonly identity: AgentIdentity;
  /** Gets the records that the servers refused, which are removed from the journal. */
  setAside?(refused: readonly RefusedRecord[]): void;
  /** Members in gossip; a larger cluster compares less often. */
  clusterSize(): number;
  /** Calls back after each connection to a server. Returns the function that ends the subscription. */
  onConnected(listener: () => void): () => void;
}

export interface SyncStatus {
  /** Unix milliseconds of the last successful comparison; null before the first. */
  readonly comparedAtWallMs: number | null;
  /** Consecutive failed attempts. */
  readonly failures: number;
  readonly lastFailure: string;
}

export class AntiEntropy {
  readonly #ports: AntiEntropyPorts;
  readonly #sender: BatchSender;
  #unsubscribe: Array<() => void> = [];
  #compareTimer: Timer | undefined;
  #retryTimer: Timer | undefined;
  #compareDue = false;
  /** Consecutive comparisons that found a difference. */
  #differences = 0;
  #working: Promise<void> | undefined;
  readonly #backoff: Backoff;
  #lastFailure = '';
  #comparedAtWallMs: number | null = null;
  /** The servers have delayed a request since the journal was last empty. */
  #isThrottled = false;
  /** The revision before the next records, while the catalog lacks it. */
  #gapBefore: number | null = null;
  /** Until a comparison succeeds. At the rate limit, sending the whole outputs again would leave nothing for the short ones. */
  #wasTooLarge = false;
  #stopped = false;

  constructor(ports: AntiEntropyPorts) {
    this.#ports = ports;
    this.#backoff = new Backoff({ firstMs: retryMsMin, maxMs: retryMsMax, random: ports.random });
    this.#sender = new BatchSender(ports);
  }

  start(): void {
    const { journal } = this.#ports;
    this.#unsubscribe = [
      journal.onAppend(() => this.#kick()),
      this.#ports.onConnected(() => this.#onConnected()),
    ];
    this.#compareIn(this.#intervalMs());
    this.#kick();
  }

  /** Does not wait for the request in progress, which may need a leader. Its records are sent again after the next start. */
  stop(): void {
    this.#stopped = true;
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#compareTimer?.cancel();
    this.#retryTimer?.cancel();
  }

  /** Compares as soon as the journal is empty. */
  compareSoon(): void {
    this.#compareDue = true;
    this.#kick();
  }

  status(): SyncStatus {
    return {
      comparedAtWallMs: this.#comparedAtWallMs,
      failures: this.#backoff.failures,
      lastFailure: this.#lastFailure,
    };
  }

  #onConnected(): void {
    this.#retryTimer?.cancel();
    this.#retryTimer = undefined;
    this.#compareIn(this.#ports.random.unit() * reconnectSpreadMs);
    this.#kick();
  }

  #intervalMs(): number {
    const { random, clusterSize } = this.#ports;
    return compareIntervalMs * scaleFactor(clusterSize()) * (1 + random.unit());
  }

  #compareIn(delayMs: number): void {
    this.#compareTimer?.cancel();
    this.#compareTimer = this.#ports.clock.after(delayMs, () => {
      this.#compareIn(this.#intervalMs());
      this.compareSoon();
    });
  }

  #kick(): void {
    if (this.#stopped || this.#working !== undefined || this.#retryTimer !== undefined) return;
    this.#working = this.#work().finally(() => {
      this.#working = undefined;
      // A record may have been appended after the last check for work.
      if (!this.#stopped && this.#hasWork()) this.#kick();
    });
  }

  /**
   * A comparison tells the servers the number of the newest record. After a crash the journal could assign the number of a
   * record that was not durable again, so a comparison waits until the journal is empty.
   */
  #hasWork(): boolean {
    const { journal } = this.#ports;
    return journal.pending(1).length > 0 || (this.#compareDue && journal.length === 0);
  }

  async #work(): Promise<void> {
    // The journal reports the records of one flush one by one. A service that is sent before its checks would count as passing.
    await Promise.resolve();
    try {
      while (!this.#stopped && this.#hasWork()) {
        const records = this.#nextBatch();
        if (records.length > 0) await this.#deliver(records);
        else await this.#compareDigests();
        this.#onSuccess();
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.#onFailure(error);
    }
  }

  /** A full batch ends before its last service, whose checks may not have fitted. */
  #nextBatch(): readonly JournalRecord[] {
    const records = this.#ports.journal.pending(batchRecordsMax);
    const lastService = records.findLastIndex(({ kind }) => kind === 'service.put');
    return records.length === batchRecordsMax && lastService > 0 ? records.slice(0, lastService) : records;
  }

  async #deliver(records: readonly JournalRecord[]): Promise<void> {
    const { journal, logger } = this.#ports;
    const before = revisionBefore(records[0]!);
    if (this.#gapBefore === before) return this.#closeGap(before);
    const { revision, refused } = await this.#sender.send(records);
    if (this.#stopped) return;
    if (refused.length > 0) {
      this.#ports.setAside?.(refused);
      this.#compareDue = true;
    }
    if (revision > before) {
      // This may be more than was sent, or than was ever written; see `Journal.acknowledge`.
      journal.acknowledge(revision);
      return;
    }
    if (revision < before) {
      logger.warn(
        `the servers have lost changes of this agent (they confirmed change ${before} earlier, but now have only ${revision}): sending all services and checks again`,
      );
      return this.#closeGap(before);
    }
    throw notAccepted(revision);
  }

  /**
   * The catalog rejects records with a gap before them, and a comparison closes it. After an error only the comparison is repeated:
   * at the rate limit, the rejected records would each time use up what the node may write.
   */
  async #closeGap(before: number): Promise<void> {
    this.#gapBefore = before;
    const revision = await this.#compare(before);
    this.#gapBefore = null;
    if (revision < before) throw notAccepted(revision);
  }

  async #compareDigests(): Promise<void> {
    const { rpc, journal, state, identity, clock } = this.#ports;
    const { id: journalId, lastRevision: revision } = journal;
    this.#compareDue = false;
    try {
      const digest = hashRows(identity, state.ownServices(), state.ownChecks());
      const { same } = await rpc.call('journal.digest', { identity, journalId, revision, digest });
      if (same) {
        this.#comparedAtWallMs = clock.wallMs();
        this.#differences = 0;
      }
      // Newer records are sent first, because services and checks are already ahead of this revision.
      else if (journal.lastRevision !== revision) this.#compareDue = true;
      else {
        await this.#compare(revision);
        this.#verifyLater();
      }
    } catch (error) {
      // The same rows would be refused again, and new records would wait for each retry.
      this.#compareDue = !isInvalid(error);
      throw error;
    }
  }

  /** A new leader may write an older change that it learned from gossip after this comparison. */
  #verifyLater(): void {
    const delayMs = verifyMs * 2 ** this.#differences;
    this.#differences += 1;
    if (!this.#stopped && delayMs < compareIntervalMs) this.#compareIn(delayMs);
  }

  /** Returns the revision that the catalog has now. */
  async #compare(revision: number): Promise<number> {
    const { rpc, journal, state, identity, logger, clock } = this.#ports;
    const rows = {
      identity,
      journalId: journal.id,
      revision,
      services: state.ownServices(),
      checks: state.ownChecks(),
    };
    const sendShort = () => {
      // The catalog uses an output only for a check that it lacks or has with another status.
      const checks = rows.checks.map((check) => ({
        ...check,
        output: check.output.slice(0, shortOutputLength),
      }));
      return rpc.call('journal.compare', { ...rows, checks });
    };
    const { repairs, revision: held } = await (this.#wasTooLarge
      ? sendShort()
      : rpc.call('journal.compare', rows).catch((error: unknown) => {
          if (!isExpected(error, 'TOO_LARGE')) throw error;
          this.#wasTooLarge = true;
          return sendShort();
        }));
    this.#wasTooLarge = false;
    this.#comparedAtWallMs = clock.wallMs();
    if (repairs > 0) logger.info(`anti-entropy: corrected ${repairs} catalog entries of this node`);
    return held;
  }

  #onSuccess(): void {
    if (this.#ports.journal.length === 0) this.#isThrottled = false;
    if (this.#backoff.failures > 0 && !this.#isThrottled)
      this.#ports.logger.info('sync with the servers resumed');
    this.#backoff.reset();
    this.#lastFailure = '';
  }

  #onFailure(error: ExpectedError): void {
    if (this.#stopped) return;
    const { clock, logger } = this.#ports;
    const earlierFailures = this.#backoff.failures;
    const backoffMs = this.#backoff.nextMs();
    // At most `retryMsMax`, because a new leader or a raised limit ends the wait early.
    const retryMs = Math.min(retryMsMax, Math.max(retryMsMin, retryAfterMsOf(error) ?? backoffMs));
    // A name conflict, a missing right or an invalid row needs an operator. Other errors often end by themselves.
    const isRefused = error.code === 'NAME_TAKEN' || error.status === 403 || isInvalid(error);
    if (error.code === 'RATE_LIMITED') {
      if (!this.#isThrottled) logger.warn(error.message);
      this.#isThrottled = true;
    } else if (isRefused && this.#lastFailure !== error.message) {
      const key = error.status === 403 ? ' (the token is acl.tokens.agent)' : '';
      logger.warn(`the servers reject the services and checks of this agent: ${error.message}${key}`);
    } else if (!isRefused && earlierFailures === failuresBeforeWarning) {
      logger.warn(
        `cannot send services and checks to the servers: ${error.message}; see \`rollcall doctor\``,
      );
    }
    logger.debug(`sync failed: ${error.message}`, { retryMs: Math.round(retryMs) });
    this.#lastFailure = error.message;
    this.#retryTimer = clock.after(retryMs, () => {
      this.#retryTimer = undefined;
      this.#kick();
    });
  }
}

function notAccepted(revision: number): ExpectedError {
  return new ExpectedError(
    'OUTCOME_UNKNOWN',
    `the servers did not accept the changes of this agent after change ${revision}`,
  );
}
