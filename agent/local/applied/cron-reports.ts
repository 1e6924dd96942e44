/**
 * Passes the reports of cron jobs to the leader. If no leader accepts a report, the agent stores the report
 * on disk (the code calls it "kept") and sends it later together with its age. A job that ran during an
 * outage of the servers then does not count as missed.
 */
import { createHash } from 'node:crypto';
import { type ErrorCode, ExpectedError, isExpected } from '../../../proto/errors.ts';
import { makeUuid } from '../../../proto/parse/uuid.ts';
import type { ParamsOf, Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock, Random, StoredValue } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { hasSecretForm } from '../../../proto/secrets/own-secrets.ts';

/**
 * One report that a cron job has sent to the agent. `cron.ping` in `proto/schema/rpc/applied.ts` explains the
 * fields.
 */
export type CronReport = Pick<
  ParamsOf<'cron.ping'>,
  'secret' | 'job' | 'signal' | 'body' | 'runId' | 'isPost' | 'timezone'
> & {
  /**
   * The ACL token of a report without the job's secret, or '' for the anonymous token. Only the leader
   * verifies the token.
   */
  readonly token?: string;
};

interface KeptReport extends CronReport {
  readonly sender: string;
  readonly sequence: number;
  readonly receivedWallMs: number;
  /**
   * The same time on the monotonic clock, which a restarted agent can use if its host has the same `bootId`.
   */
  readonly received?: { readonly ms: number; readonly bootId: string };
}

/** What the agent stores about the reports of cron jobs in its data directory. */
export interface SavedCronReports {
  readonly reports: readonly KeptReport[];
  /**
   * Hashes of the credentials (see `credentialOf`) for which the leader has accepted a report from this
   * agent, oldest first. These credentials are known to be valid, so their reports may use more of the
   * storage (see `keptReportsMax`).
   */
  readonly confirmed: readonly string[];
}

export interface CronReportsPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Pick<Logger, 'warn'>;
  readonly rpc: Pick<Rpc, 'call'>;
  readonly stored: StoredValue<SavedCronReports>;
  /** The node name of this agent, if it is a remote agent. */
  readonly remoteHost?: string | undefined;
  /** Changes with each boot of the host. Default: unknown. */
  readonly bootId?: string | null | undefined;
  /** See `AgentHost.suspendedMs`. */
  readonly suspendedMs?: (() => number) | undefined;
}

/**
 * How many reports of cron jobs the agent stores while no leader is reachable: in total, for one job, and for
 * all unconfirmed secrets together. A secret is unconfirmed if the leader has never accepted it from this
 * agent, so anybody could have made it up. The lower limit for these secrets keeps made-up reports from using
 * up the room of real jobs.
 */
export const keptReportsMax = { total: 1_000, ofJob: 250, unconfirmed: 250 };
const confirmedMax = 10_000;
/**
 * How long the agent waits for the leader before it stores a cron job's report and answers the job. The wait
 * is short because many HTTP clients give up after 5 or 10 s.
 */
const answerMs = 3_000;
const retryMs = 1_000;
/**
 * Number of cron jobs whose stored reports are sent to the leader at the same time. The reports of one job
 * are sent one after the other.
 */
const parallelJobs = 32;
/**
 * The errors with which the leader refuses a report for good. After any other error, the report is sent
 * again.
 */
const refusals: readonly ErrorCode[] = ['NOT_FOUND', 'BAD_REQUEST', 'PERMISSION_DENIED', 'TOKEN_UNKNOWN'];

export class CronReports {
  readonly #ports: CronReportsPorts;
  readonly #stopping = new AbortController();
  readonly #sender: string;
  #sequence = 0;
  /** The reports that wait for a leader, oldest first. */
  #kept: readonly KeptReport[];
  readonly #confirmed: Set<string>;
  /**
   * When each report was received, as `#elapsedMs` gives it. The age of a report must not change if the wall
   * clock is set.
   */
  readonly #receivedMs = new WeakMap<KeptReport, number>();
  #isSending = false;

  /** Starts to send the reports that the agent had stored, and not yet delivered, before its restart. */
  constructor(ports: CronReportsPorts) {
    const { clock, random, stored } = ports;
    const { reports = [], confirmed = [] } = stored.read() ?? {};
    this.#ports = ports;
    this.#sender = makeSenderId(random);
    this.#kept = reports;
    this.#confirmed = new Set(confirmed);
    for (const report of reports) {
      const { received, receivedWallMs } = report;
      const isSameBoot = received !== undefined && received.bootId === ports.bootId;
      const ageMs = isSameBoot ? clock.nowMs() - received.ms : clock.wallMs() - receivedWallMs;
      this.#receivedMs.set(report, this.#elapsedMs() - Math.max(0, ageMs));
    }
    void this.#sendKept();
  }

  stop(): void {
    this.#stopping.abort();
  }

  /**
   * Passes a cron job's report to the leader. Resolves with 'recorded' if the leader has the report or does
   * not need it, and with 'kept' if this agent has stored the report to send it later. Rejects with the
   * leader's refusal, such as NOT_FOUND or RATE_LIMITED, or with BUSY if no more reports can be stored.
   * `delayMs` is the time for which the job has tried to reach an agent with this report.
   */
  async submit(given: CronReport, delayMs = 0): Promise<'recorded' | 'kept'> {
    const { clock, random, stored, bootId } = this.#ports;
    if (given.token === undefined && !hasSecretForm(given.secret))
      throw new ExpectedError('NOT_FOUND', 'no cron job has this URL');
    this.#sequence += 1;
    const receivedMs = clock.nowMs() - delayMs;
    const report = {
      ...given,
      // The leader orders the reports of one sender by their numbers, and others by their times. Delayed
      // reports arrive in any order.
      sender: delayMs > 0 ? makeSenderId(random) : this.#sender,
      sequence: this.#sequence,
      receivedWallMs: Math.max(0, clock.wallMs() - delayMs),
      ...(bootId && { received: { ms: receivedMs, bootId } }),
    };
    this.#receivedMs.set(report, this.#elapsedMs() - delayMs);
    // If earlier reports of this job are still waiting, queue this report behind them, so that the leader
    // gets the reports in order.
    const credential = credentialOf(report);
    const mustQueue = this.#kept.some((other) => credentialOf(other) === credential);
    if (!mustQueue && (await this.#sendInTime(report, delayMs > 0))) return 'recorded';
    // Do not store a report to `/log`. It does not change the status of the job, and could use up the room
    // that the report of the run's end needs.
    if (report.signal === 'log') return 'recorded';
    this.#requireRoom(credential);
    // Insert the report in the order in which the agent received it. When several reports are sent to the
    // leader at the same time, a later report can fail, and be stored, first.
    const isLater = ({ sender, sequence }: KeptReport) =>
      sender === report.sender && sequence > report.sequence;
    this.#kept = [...this.#kept.filter((other) => !isLater(other)), report, ...this.#kept.filter(isLater)];
    this.#save();
    void this.#sendKept();
    await stored.saved();
    return 'kept';
  }

  /**
   * Sends a new report to the leader. Returns false if no leader has answered within `answerMs`; the leader
   * may have applied the report all the same.
   */
  async #sendInTime(report: KeptReport, isDelayed: boolean): Promise<boolean> {
    const answered = new AbortController();
    try {
      const timeout = sleep(this.#ports.clock, answerMs, answered.signal).then(() => false);
      return await Promise.race([this.#send(report, isDelayed).then(() => true), timeout]);
    } catch (error) {
      if (!isExpected(error) || error.code === 'RATE_LIMITED' || refusals.includes(error.code)) throw error;
      return false;
    } finally {
      answered.abort();
    }
  }

  async #send(report: KeptReport, isDelayed: boolean): Promise<void> {
    const { rpc, remoteHost } = this.#ports;
    const { receivedWallMs: _, received: __, token, ...params } = report;
    const ageMs = Math.round(this.#elapsedMs() - this.#receivedMs.get(report)!);
    await rpc.call(
      'cron.ping',
      { ...params, ageMs, isDelayed, ...(remoteHost && { remoteHost }) },
      token === undefined ? {} : { token },
    );
    const hash = hashOf(credentialOf(report));
    if (this.#confirmed.has(hash)) return;
    this.#confirmed.add(hash);
    if (this.#confirmed.size > confirmedMax) this.#confirmed.delete(this.#confirmed.values().next().value!);
    this.#save();
  }

  /** The monotonic clock plus the time for which the host was suspended, in which reports grow older too. */
  #elapsedMs(): number {
    return this.#ports.clock.nowMs() + (this.#ports.suspendedMs?.() ?? 0);
  }

  #requireRoom(credential: string): void {
    const count = (matches: (credential: string) => boolean) =>
      this.#kept.filter((report) => matches(credentialOf(report))).length;
    const isUnconfirmed = (other: string) => !this.#confirmed.has(hashOf(other));
    const isFull =
      this.#kept.length >= keptReportsMax.total ||
      count((other) => other === credential) >= keptReportsMax.ofJob ||
      (isUnconfirmed(credential) && count(isUnconfirmed) >= keptReportsMax.unconfirmed);
    if (isFull)
      throw new ExpectedError(
        'BUSY',
        'no leader takes reports, and this agent cannot keep more: send it again later',
      );
  }

  /**
   * Sends the stored reports to the leader until none is left. Does nothing if that is already in progress.
   */
  async #sendKept(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    const { signal } = this.#stopping;
    const waiting = new Set<string>();
    const sendJobs = async () => {
      for (const credential of waiting) {
        waiting.delete(credential);
        // Stop this round if the leader cannot be reached. The reports of the other jobs would fail too, and
        // each attempt can take seconds.
        if (!(await this.#sendKeptOf(credential))) return;
      }
    };
    while (this.#kept.length > 0 && !signal.aborted) {
      await sleep(this.#ports.clock, retryMs, signal);
      for (const report of this.#kept) waiting.add(credentialOf(report));
      await Promise.all(Array.from({ length: parallelJobs }, sendJobs));
    }
    this.#isSending = false;
  }

  /**
   * Sends the stored reports of one cron job in their order. Returns false if the leader could not be
   * reached.
   */
  async #sendKeptOf(credential: string): Promise<boolean> {
    while (!this.#stopping.signal.aborted) {
      const report = this.#kept.find((each) => credentialOf(each) === credential);
      if (report === undefined) return true;
      try {
        await this.#send(report, true);
      } catch (error) {
        if (!isExpected(error)) throw error;
        if (!refusals.includes(error.code)) return error.code === 'RATE_LIMITED';
        const time = new Date(report.receivedWallMs).toISOString();
        this.#ports.logger.warn(`the leader refused a cron job's report from ${time}: ${error.message}`);
      }
      this.#kept = this.#kept.filter((each) => each !== report);
      this.#save();
      // Wait until the removal of this report is on disk before sending the next report. After a crash, the
      // agent sends again all reports that are still on disk, and the leader recognizes only the last few
      // reports of a job as duplicates.
      await this.#ports.stored.saved();
    }
    return false;
  }

  #save(): void {
    this.#ports.stored.write({ reports: this.#kept, confirmed: [...this.#confirmed] });
  }
}

function makeSenderId(random: Random): string {
  return makeUuid(random).slice(-12);
}

function hashOf(credential: string): string {
  return createHash('sha256').update(credential).digest('base64').slice(0, 16);
}

/** Returns what the reports of one job have in common: the job's secret, or else its name and the token. */
function credentialOf({ secret, job, token }: CronReport): string {
  return token === undefined ? secret : `${job} ${token}`;
}
