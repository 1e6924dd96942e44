/**
 * Keeps the catalog in sync with this agent. Every local change is written to the journal, an on-disk queue,
 * and is sent at once, in order, until the servers acknowledge it. In addition, the agent compares all its
 * services and checks with the catalog at intervals and after it has lost its connection. This repairs
 * what the journal cannot, such as an entry that an API client deleted, or a catalog that was restored from
 * an old snapshot. A comparison sends a digest first. Only if the digests differ does it send the services
 * and checks, which costs a Raft entry.
 *
 *   journal has records ──▶ send a batch ──▶ acknowledged: next batch
 *   journal is empty and a comparison is due ──▶ compare
 *   either fails ──▶ retry after a growing delay, or after the next connection
 *
 * Only one request is in flight at a time, because a comparison that overtook a batch would briefly set the
 * catalog back.
 */

import { ExpectedError, isExpected, retryAfterMsOf } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { compareIntervalMs, syncDelayMsMax } from '../../../proto/rpc/sync-interval.ts';
import type { Clock, Random, Timer } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { Backoff } from '../../../proto/runtime/tasks/tasks.ts';
import { batchLength } from '../../../proto/schema/batch-ends.ts';
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import { lateReportMs } from '../../../proto/schema/constants.ts';
import type { AgentIdentity, JournalRecord } from '../../../proto/schema/journal.ts';
import { revisionBefore } from '../../../proto/schema/journal-revision.ts';
import { batchRecordsMax } from '../../../proto/schema/limits.ts';
import { hashRows } from '../../../proto/schema/rows-digest.ts';
import type { CatalogStatus } from '../../../proto/schema/rpc/journal.ts';
import { plainMessage } from '../../../proto/wording/plain-words.ts';
import { BatchSender, isInvalid, type RefusedRecord } from './batch-sender.ts';
import { BatchSize } from './batch-size.ts';
import { sendComparison } from './comparison-sender.ts';
import type { Journal } from './journal.ts';

/** Size of a batch after the servers have applied only a few records of the previous batch. */
const batchRecordsMin = 8;
const retryMsMin = 250;
const retryMsMax = 15_000;
/**
 * Number of failed attempts in a row after which a warning is logged. These attempts take at least 8 s, which
 * is longer than a join or an election.
 */
const failuresBeforeWarning = 6;
/**
 * Maximum random delay between connecting to a server and comparing this agent's services and checks with the
 * catalog. It keeps all agents from querying a new server at once.
 */
const reconnectSpreadMs = 3_000;
/**
 * Delay before the agent compares its services and checks with the catalog again after it found a difference.
 * The delay doubles with each further difference in a row.
 */
const verifyMs = 3_000;
/** See `isDelayed`. */
const delayedMs = 5_000;

export interface AntiEntropyPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly rpc: Rpc;
  readonly journal: Pick<
    Journal,
    | 'id'
    | 'seenIndex'
    | 'lastRevision'
    | 'length'
    | 'pending'
    | 'ageMs'
    | 'isOwn'
    | 'acknowledge'
    | 'onAppend'
  >;
  readonly state: { ownServices(): readonly OwnService[]; ownChecks(): readonly OwnCheck[] };
  readonly logger: Logger;
  readonly identity: AgentIdentity;
  /**
   * Called with the changes that the servers refused as invalid. These changes are removed from the journal
   * and not sent again.
   */
  setAside?(refused: readonly RefusedRecord[]): void;
  /**
   * Called for each check before the first comparison overwrites a catalog that may be newer than this
   * agent's saved state, so that the agent can take the catalog's status instead.
   */
  onCatalogStatus?(check: CatalogStatus): void;
  /**
   * Returns the shortest time between two comparisons, to which a random time of up to the same length is
   * added. Default: a minute.
   */
  compareIntervalMs?(): number;
  /** Called when the failure of a check has reached the servers only `ageMs` after it was observed. */
  onLateFailure?(ageMs: number): void;
  /** See `ServerLink.onConnected`. */
  onConnected(listener: (isMove: boolean) => void): () => void;
}

export interface SyncStatus {
  /** Time of the last successful comparison with the catalog, in Unix milliseconds; null before the first. */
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
  /** Whether the servers have rate-limited a request since the agent last had no changes left to send. */
  #isThrottled = false;
  /**
   * The journal revision that the catalog must reach before the servers accept the next batch of changes.
   * Only set while the catalog lacks earlier changes, which the agent then makes up for by sending all
   * services and checks.
   */
  #resyncBefore: number | null = null;
  /**
   * Size of the next batch. The servers may apply only the start of a large node's batch, but charge its rate
   * limit for the whole batch, so the size follows what they have applied.
   */
  #batchRecords = batchRecordsMax;
  /** Null unless this is a remote agent. */
  readonly #batchSize: BatchSize | null;
  /** The time of the first attempt since the last successful request; null before that attempt. */
  #waitingSinceMs: number | null = null;
  readonly #stopping = new AbortController();
  #serviceRefusal = '';
  #reachabilityWarning = '';

  constructor(ports: AntiEntropyPorts) {
    this.#ports = ports;
    this.#backoff = new Backoff({ firstMs: retryMsMin, maxMs: retryMsMax, random: ports.random });
    this.#batchSize = ports.identity.settings?.remote ? new BatchSize() : null;
    this.#sender = new BatchSender(ports, (text) => this.#onServiceRefusal(text));
  }

  /**
   * The servers' message about the services that this host may not register; '' if the agent has no such
   * service.
   */
  get serviceRefusal(): string {
    return this.#serviceRefusal;
  }

  /** Whether the agent has something to send, and the servers have accepted nothing for 5 s. */
  get isDelayed(): boolean {
    return this.#waitedMs() >= delayedMs && (this.#working !== undefined || this.#hasWork());
  }

  start(): void {
    const { journal } = this.#ports;
    this.#unsubscribe = [
      journal.onAppend(() => this.#kick()),
      this.#ports.onConnected((isMove) => this.#onConnected(isMove)),
    ];
    this.#compareIn(this.#intervalMs());
    this.#kick();
  }

  /**
   * Stops syncing. It does not wait for the request in progress, which may hang without a leader. The changes
   * in that request are sent again after the next start.
   */
  stop(): void {
    this.#stopping.abort();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#compareTimer?.cancel();
    this.#retryTimer?.cancel();
  }

  /**
   * Requests a comparison with the catalog, which runs as soon as the servers have acknowledged all queued
   * changes.
   */
  compareSoon(): void {
    this.#compareDue = true;
    this.#kick();
  }

  /** Like `compareSoon`, with a random delay, because thousands of agents may return at once. */
  compareAfterAbsence(): void {
    if (!this.#stopped) this.#compareIn(this.#ports.random.unit() * reconnectSpreadMs);
  }

  status(): SyncStatus {
    return {
      comparedAtWallMs: this.#comparedAtWallMs,
      failures: this.#backoff.failures,
      lastFailure: plainMessage(this.#lastFailure),
    };
  }

  get #stopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  #waitedMs(): number {
    return this.#waitingSinceMs === null ? 0 : this.#ports.clock.nowMs() - this.#waitingSinceMs;
  }

  #onConnected(isMove: boolean): void {
    this.#retryTimer?.cancel();
    this.#retryTimer = undefined;
    // An agent that has moved was never out of contact, so the catalog is as right as it was before.
    if (!isMove) this.compareAfterAbsence();
    this.#kick();
  }

  #intervalMs(): number {
    return (this.#ports.compareIntervalMs?.() ?? compareIntervalMs) * (1 + this.#ports.random.unit());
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
      // Start again if a change was queued after the send loop last looked for one.
      if (!this.#stopped && this.#hasWork()) this.#kick();
    });
  }

  /**
   * Whether there are changes to send, or a comparison with the catalog to run. A comparison must wait until
   * the journal (the queue of changes) is empty, because the services and checks that it sends include the
   * newest change. The servers would otherwise log that change as a correction, without the time at which it
   * was observed.
   */
  #hasWork(): boolean {
    const { journal } = this.#ports;
    return journal.pending(1).length > 0 || (this.#compareDue && journal.length === 0);
  }

  async #work(): Promise<void> {
    // The journal announces changes that reached the disk together one by one, so wait until it has announced
    // them all. Otherwise a service could be sent without its checks, and would count as passing.
    await Promise.resolve();
    this.#batchSize?.reset();
    try {
      while (!this.#stopped && this.#hasWork()) {
        this.#waitingSinceMs ??= this.#ports.clock.nowMs();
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

  /**
   * Returns the next changes to send. It looks beyond the batch, to see whether checks of its services
   * follow.
   */
  #nextBatch(): readonly JournalRecord[] {
    const records = this.#ports.journal.pending(2 * batchRecordsMax);
    const wanted = Math.min(this.#batchRecords, this.#batchSize?.countOf(records) ?? batchRecordsMax);
    return records.slice(0, batchLength(records, wanted, batchRecordsMax) ?? batchRecordsMax);
  }

  async #deliver(records: readonly JournalRecord[]): Promise<void> {
    const { journal, logger } = this.#ports;
    const before = revisionBefore(records[0]!);
    if (this.#resyncBefore === before) return this.#resyncUpTo(before);
    const { revision, refused } = await this.#sender.send(records);
    this.#batchSize?.noteSent(records, this.#waitedMs());
    if (this.#stopped) return;
    if (refused.length > 0) {
      this.#ports.setAside?.(refused);
      this.#compareDue = true;
    }
    if (revision > before) {
      const failure = records.find((each) => each.kind === 'check.status' && each.status !== 'passing');
      const ageMs = (failure && journal.ageMs(failure)) ?? 0;
      if (ageMs >= lateReportMs) this.#ports.onLateFailure?.(ageMs);
      // The revision that the servers acknowledge may be higher than the last one in this batch, or even
      // higher than any that this journal ever wrote. `Journal.acknowledge` handles both cases.
      journal.acknowledge(revision);
      const applied = revision < records.at(-1)!.revision ? revision - before : this.#batchRecords;
      this.#batchRecords = Math.min(batchRecordsMax, Math.max(batchRecordsMin, 2 * applied));
      return;
    }
    if (revision < before) {
      logger.warn(
        `the servers have lost changes of this agent (they confirmed change ${before} earlier, but now have only ${revision}): sending all services and checks again`,
      );
      return this.#resyncUpTo(before);
    }
    throw notAccepted(revision);
  }

  /**
   * Sends all services and checks to bring the catalog up to the journal revision `before`. This is needed
   * when the catalog lacks earlier changes, because the servers then reject all later changes. If this
   * request fails, only this request is retried: also resending the rejected changes on every attempt would
   * use up the node's rate limit.
   */
  async #resyncUpTo(before: number): Promise<void> {
    this.#resyncBefore = before;
    const revision = await this.#compare(before);
    this.#resyncBefore = null;
    if (revision < before) throw notAccepted(revision);
  }

  async #compareDigests(): Promise<void> {
    const { rpc, journal, state, identity, clock } = this.#ports;
    const { id: journalId, lastRevision: revision } = journal;
    this.#compareDue = false;
    try {
      const digest = hashRows(identity, state.ownServices(), state.ownChecks());
      const {
        same,
        index,
        statuses = [],
        reachabilityWarning = '',
      } = await rpc.call('journal.digest', {
        identity,
        journalId,
        seenIndex: journal.seenIndex,
        revision,
        digest,
      });
      if (this.#stopped) return;
      journal.seenIndex = index ?? journal.seenIndex;
      // After the first comparison, a difference can only come from an API client that wrote to the catalog.
      if (this.#comparedAtWallMs === null && journal.lastRevision === revision)
        for (const check of statuses) this.#ports.onCatalogStatus?.(check);
      if (same) {
        this.#serviceRefusal = '';
        this.#onReachabilityWarning(reachabilityWarning);
        this.#comparedAtWallMs = clock.wallMs();
        this.#differences = 0;
      }
      // Services or checks changed during the call, so they no longer match `revision`. Send these changes
      // first, and then compare again.
      else if (journal.lastRevision !== revision) this.#compareDue = true;
      else {
        const held = await this.#compare(revision);
        // The servers ignore a comparison that is older than their last record. If the disk has lost records
        // that an earlier run sent, continue after those records and compare again.
        if (held > revision) {
          if (journal.lastRevision === revision) journal.acknowledge(held);
          this.#compareDue = true;
        }
        this.#verifyLater();
      }
    } catch (error) {
      // Retry the comparison unless the servers found it invalid. They would refuse the same data again, and
      // every retry would delay new changes.
      this.#compareDue = !isInvalid(error);
      throw error;
    }
  }

  /**
   * Schedules an early comparison after the catalog was repaired, because a new leader may overwrite the
   * repair with an older status that it learned from gossip.
   */
  #verifyLater(): void {
    const delayMs = verifyMs * 2 ** this.#differences;
    this.#differences += 1;
    if (!this.#stopped && delayMs < compareIntervalMs) this.#compareIn(delayMs);
  }

  /**
   * Sends all services and checks, so that the servers can repair the catalog. Returns the journal revision
   * that the catalog is at afterwards.
   */
  async #compare(revision: number): Promise<number> {
    const { rpc, journal, state, identity, logger, clock } = this.#ports;
    const rows = {
      identity,
      journalId: journal.id,
      revision,
      services: state.ownServices(),
      checks: state.ownChecks(),
    };
    const { signal } = this.#stopping;
    const {
      repairs,
      revision: held,
      serviceRefusal = '',
    } = await sendComparison({ clock, rpc, signal }, rows);
    this.#comparedAtWallMs = clock.wallMs();
    this.#onServiceRefusal(serviceRefusal);
    if (repairs > 0) logger.info(`anti-entropy: corrected ${repairs} catalog entries of this node`);
    return held;
  }

  #onServiceRefusal(text: string): void {
    if (text !== '' && text !== this.#serviceRefusal) this.#ports.logger.warn(text);
    this.#serviceRefusal = text;
  }

  /**
   * The leader writes this warning. The agent logs it too, because a person who sets up the host looks at the
   * log first.
   */
  #onReachabilityWarning(text: string): void {
    if (text !== '' && text !== this.#reachabilityWarning) this.#ports.logger.warn(text);
    this.#reachabilityWarning = text;
  }

  #onSuccess(): void {
    // The leader may have added the warning `_agent_sync`, which only a comparison removes.
    if (this.#ports.identity.settings?.remote && this.#waitedMs() >= syncDelayMsMax) this.#compareDue = true;
    this.#waitingSinceMs = null;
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
    // Wait at most `retryMsMax`, even if the server asks for longer. A new leader or a raised rate limit may
    // allow the request sooner.
    const retryMs = Math.min(retryMsMax, Math.max(retryMsMin, retryAfterMsOf(error) ?? backoffMs));
    // A name conflict, a missing permission or invalid data needs an operator, so it is logged at once. Other
    // errors often go away by themselves.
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
