/**
 * Lets the leader test whether it could record an event, without writing to Raft. Merely having a leader does
 * not prove that, because Raft's heartbeats are small and need no disk. A round of probes succeeds if
 * - the leader and a majority of the voters have exchanged a large message and passed their disk probes, and
 * - all entries that were in the Raft log at the previous round have been applied.
 *
 * The cluster counts as making progress after two consecutive successful rounds within one term.
 */

import { isExpected } from '../../../proto/errors.ts';
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { DiskSpace } from '../../../proto/runtime/host.ts';
import { RunningClock } from '../../../proto/runtime/tasks/running-time.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import type { NotifyFindings } from '../../../proto/schema/rpc/notify.ts';
import type { NotifyDigests, ServerUsages } from '../../../proto/schema/rpc/self-monitoring.ts';
import type { LeaderContext } from '../context.ts';
import { diskTimeoutMs } from './disk-probe.ts';

export interface ProbeResult {
  /** Why the server failed the probe; '' if it works. */
  readonly problem: string;
  /**
   * How long the server has been failing probes. It is reset to 0 only after two consecutive successes, so
   * that a restart loop does not count as a recovery, and when the server returns from a shutdown in time.
   */
  readonly failingMs: number;
  /** Whether the server was shut down, and its host is not missing yet. */
  readonly isExpectedBack: boolean;
  /** Number of consecutive times that the server has passed the leader's probe. */
  readonly successes: number;
  readonly space: DiskSpace | null;
  /** The server's usage of its per-server limits; null if it did not answer this probe. */
  readonly usages: ServerUsages | null;
  /**
   * Digests of the server's `notify` configuration from its last answer; null if it has not answered in this
   * term.
   */
  readonly notify: NotifyDigests | null;
  /** What the server says about the applied `notify`; null if this probe has not found that out. */
  readonly appliedNotify: NotifyFindings | null;
  /** The server's monotonic clock minus the leader's. */
  readonly clockOffsetMs: number;
}

const intervalMs = 5_000;
const timeoutMs = diskTimeoutMs + 1_000;
const roundMsMax = intervalMs + timeoutMs;
/**
 * Padding that makes a probe larger than a jumbo frame, so that a network that drops large packets is
 * detected.
 */
const padding = new Uint8Array(10_000);
/** A leader whose own disk has failed for this time transfers its leadership. */
const transferAfterMs = 15_000;

/** Probes all voters regularly during one term of the leader. */
export class ProgressProbes {
  readonly #leader: LeaderContext;
  /**
   * Measures how long a server has failed its probes. A pause of the leader is not the fault of that server.
   */
  readonly #running: RunningClock;
  #results: ReadonlyMap<ServerId, ProbeResult> = new Map();
  #rounds = 0;
  #successes = 0;
  #lastIndex = 0;
  #endedMs: number;

  constructor(leader: LeaderContext) {
    this.#leader = leader;
    this.#running = new RunningClock(leader.clock, roundMsMax);
    this.#endedMs = leader.clock.nowMs();
  }

  /** The result of the latest probe of each voter. */
  get results(): ReadonlyMap<ServerId, ProbeResult> {
    return this.#results;
  }

  get hasProgress(): boolean {
    return this.#successes >= 2 && this.#leader.clock.nowMs() - this.#endedMs < 2 * roundMsMax;
  }

  run(signal: AbortSignal): Promise<void> {
    return every({ clock: this.#leader.clock, signal, intervalMs, firstMs: 0 }, () => this.#round(signal));
  }

  async #round(signal: AbortSignal): Promise<void> {
    const { id, clock, logger, raftStatus, transferLeadership } = this.#leader;
    const { term, lastIndex, membership } = raftStatus();
    const period = this.hasProgress ? `${term}-${this.#rounds - this.#successes}` : '';
    const probes = membership.voters.map(async (voter) => [voter, await this.#probe(voter, period)] as const);
    const answers = await Promise.all(probes);
    if (signal.aborted) return;
    const passedMs = this.#running.lapMs();
    this.#results = new Map(answers.map(([voter, answer]) => [voter, this.#next(voter, answer, passedMs)]));
    const working = answers.filter(([, { problem }]) => problem === '').map(([voter]) => voter);
    const hasMajority = working.length * 2 > answers.length;
    const isSuccess = hasMajority && working.includes(id) && raftStatus().applied >= this.#lastIndex;
    this.#successes = isSuccess ? this.#successes + 1 : 0;
    this.#rounds += 1;
    this.#lastIndex = lastIndex;
    this.#endedMs = clock.nowMs();
    const own = this.#results.get(id);
    if (hasMajority && own?.problem && own.failingMs >= transferAfterMs) {
      logger.warn(`this server transfers its leadership: ${own.problem}`);
      await transferLeadership(working[0]!);
    }
  }

  #next(voter: ServerId, answer: Answer, passedMs: number): ProbeResult {
    const { catalog, absentNodes } = this.#leader.state();
    const before = this.#results.get(voter);
    const node = catalog.nodeById(voter);
    const absent = node && absentNodes.get(node.name);
    const hasReturned = before?.isExpectedBack && node?.state === 'alive';
    const successes = answer.problem === '' ? (before?.successes ?? 0) + 1 : 0;
    return {
      ...answer,
      notify: answer.notify ?? before?.notify ?? null,
      successes,
      failingMs: successes >= 2 || hasReturned ? 0 : (before?.failingMs ?? 0) + passedMs,
      isExpectedBack: absent?.missingClusterMs != null && !absent.isUnconfirmed,
    };
  }

  async #probe(voter: ServerId, period: string): Promise<Answer> {
    const { id, clock, rpc, probeSelf } = this.#leader;
    const params = { padding, period };
    try {
      const { problem, space, usages, notify, appliedNotify, nowMs } = await (voter === id
        ? probeSelf(params)
        : rpc(voter).call('server.probe', params, { timeoutMs }));
      return { problem, space, usages, notify, appliedNotify, clockOffsetMs: nowMs - clock.nowMs() };
    } catch (error) {
      if (!isExpected(error)) throw error;
      return {
        problem: 'it does not answer the leader',
        space: null,
        usages: null,
        notify: null,
        appliedNotify: null,
        clockOffsetMs: 0,
      };
    }
  }
}

type Answer = Omit<ProbeResult, 'failingMs' | 'successes' | 'isExpectedBack'>;
