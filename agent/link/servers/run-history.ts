/**
 * The agent's record of its downtimes: it was stopped, killed or paused, or its host was off. Only the agent
 * can tell such a downtime from a broken network. The leader asks for the record to say why a returning host
 * was gone, and the agent reports each long downtime, because the event log lacks an absence that happened
 * while the servers had no leader.
 */

import type { ResultOf, Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { Backoff, every } from '../../../proto/runtime/tasks/tasks.ts';
import { type AbsenceReason, type ProcessKill, runSaveIntervalMs } from '../../../proto/schema/absence.ts';
import { clockSetMs } from '../../../proto/schema/constants.ts';
import type { Downtime, RunReport } from '../../../proto/schema/rpc/liveness.ts';
import { extendedRun, type RunEnd, type RunFile, type SavedRun, type ServersTime } from './run-file.ts';

export interface RunHistoryOptions {
  readonly clock: Clock;
  readonly file: RunFile;
  readonly node: string;
  readonly nodeId: string;
  /** See `AgentHost.bootId`. */
  readonly bootId: string | null;
  /** When the host booted, on its monotonic clock. Default: 0. */
  readonly bootedMs?: number | undefined;
  readonly previousKill: ProcessKill | null;
  /** When the previous run observed its last change of a check or service, in Unix milliseconds. Default: 0. */
  readonly lastChangeWallMs?: number;
}

interface OwnDowntime extends Omit<Downtime, 'fromAgoMs' | 'untilAgoMs' | 'ranForMs' | 'isStartKnown'> {
  fromMs: number;
  untilMs: number;
  isStartKnown: boolean;
  /**
   * True until a leader has accepted the downtime. Always false for a downtime that is too short to report.
   */
  isUnsent: boolean;
}

/**
 * A crash is dated this long after the last change that the agent has observed. The two times reach the leader
 * in separate calls, whose delays must not turn their order around.
 */
const afterChangeMs = 200;
/**
 * The shortest downtimes that are reported if the host has not booted. A killed agent that systemd restarts
 * after 2 s has a downtime of up to 7 s, and is not reported. A pause of 20 s may be measured as 19 s.
 */
const reportedMsMin = { left: 5_000, failed: 8_000, paused: 19_000 } as const;
/** Shorter pauses are common on a busy host, and are too short to make the servers log a failure. */
const pauseMsMin = 2_000;
/**
 * How long after its end a downtime is reported. By then the leader has logged the absence if the leader
 * noticed the absence itself.
 */
const reportDelayMs = 10_000;
const downtimesMax = 32;
/**
 * The smallest jump of the wall clock, measured against the monotonic clock, that counts as setting the
 * clock. Smaller differences are normal drift.
 */
const stepMsMin = 1_000;
/**
 * How often the agent looks whether the wall clock was set. Node.js has no event for that, and each look
 * wakes an idle agent.
 */
const stepCheckMs = 1_000;
/**
 * The longest time between two questions for the time of the servers. A clock without NTP drifts by less than
 * `stepMsMin` in this time.
 */
const askTimeMsMax = 3_600_000;
/**
 * The time of the servers is not used if the answer took longer, because the answer may have been on its way
 * for that long.
 */
const answerMsMax = 2_000;

export class RunHistory {
  readonly #options: RunHistoryOptions;
  readonly #stopping = new AbortController();
  /** Oldest first. */
  #downtimes: OwnDowntime[] = [];
  /** `#downtimes` has every downtime since this time. */
  #recordedSinceMs: number;
  /** The wall clock minus the monotonic clock at the last save. */
  #savedOffsetMs = 0;
  /** The same difference at the start of this run. */
  readonly #startOffsetMs: number;
  /**
   * The clock of the servers minus the monotonic clock, and the answer that has told it; null while their
   * time is unknown.
   */
  #serversClock: { readonly offsetMs: number; readonly time: ServersTime } | null = null;
  /** When to ask the leader for the time again. */
  #askTimeMs = Number.NEGATIVE_INFINITY;
  readonly #askTimeBackoff = new Backoff({ firstMs: runSaveIntervalMs, maxMs: askTimeMsMax });
  #ending: Promise<void> | null = null;
  #hasLeader = () => false;
  /**
   * The time between the previous run of the agent and this run, if it had to be measured with the wall
   * clock; otherwise null. `run` is the last save of the previous run. Kept until the downtime has been
   * measured on a clock of the servers that NTP will no longer correct.
   */
  #bootDowntime: {
    readonly downtime: OwnDowntime;
    readonly run: SavedRun;
    readonly isOutdated: boolean;
  } | null = null;
  /**
   * True once the clock of the servers has dated `#bootDowntime`. The clock of the host then no longer
   * matters.
   */
  #isDatedByServers = false;

  /** Begins a run. Create the history when the cluster can notice the agent. */
  constructor(options: RunHistoryOptions) {
    const { clock, file, node, nodeId } = options;
    this.#options = options;
    this.#startOffsetMs = clock.wallMs() - clock.nowMs();
    this.#recordedSinceMs = clock.nowMs();
    // With another name or id, the host was renamed or the data directory is a copy, so the saved runs are
    // those of another node.
    if (file.found?.run.node === node && file.found.run.nodeId === nodeId) this.#continue(file.found);
    const { signal } = this.#stopping;
    void this.#keepSaving();
    void every({ clock, signal, intervalMs: stepCheckMs }, () => this.#saveAfterClockStep());
  }

  /**
   * Reports long downtimes until the run ends. A downtime stays in the file, and is sent again, until a
   * leader has accepted it. `hasLeader` says whether the agent is in contact with a server that has a
   * leader, or is the only server and leads. Such a leader can date a power cut, so the agent then writes to its
   * disk only rarely.
   */
  startReports(rpc: Pick<Rpc, 'call'>, hasLeader = () => false): void {
    this.#hasLeader = hasLeader;
    const { clock } = this.#options;
    const { signal } = this.#stopping;
    void every({ clock, signal, intervalMs: runSaveIntervalMs, firstMs: 0 }, () => this.#send(rpc));
  }

  /** Returns the time of the servers in Unix milliseconds, or null while it is not known. */
  serversWallMs(): number | null {
    return this.#serversClock && this.#options.clock.nowMs() + this.#serversClock.offsetMs;
  }

  /**
   * Records a pause that has just ended. On an agent that gossips, only the gossip thread can measure a
   * pause: a blocked main thread is not an absence. `suspendedMs` is the part of the pause that the monotonic
   * clock has left out.
   */
  notePause(pauseMs: number, suspendedMs = 0): void {
    if (pauseMs < pauseMsMin) return;
    if (suspendedMs > 0) this.#noteSuspend(suspendedMs);
    const untilMs = this.#options.clock.nowMs();
    this.#add({
      fromMs: untilMs - pauseMs,
      untilMs,
      state: 'failed',
      reason: 'paused',
      kill: null,
      isStartKnown: true,
      isUnsent: pauseMs >= reportedMsMin.paused,
    });
  }

  report(): RunReport {
    this.#followClockStep();
    const recordedForMs = Math.round(this.#options.clock.nowMs() - this.#recordedSinceMs);
    return { recordedForMs, gaps: this.#downtimes.map((downtime) => this.#withAges(downtime)) };
  }

  /** Ends the run, and resolves when that is on disk or could not be written. Only the first call counts. */
  async end(end: RunEnd): Promise<void> {
    this.#stopping.abort();
    this.#ending ??= this.#save(end);
    await this.#ending;
  }

  /** Everything before a suspend is longer ago than the monotonic clock says. */
  #noteSuspend(suspendedMs: number): void {
    for (const downtime of this.#downtimes) {
      downtime.fromMs -= suspendedMs;
      downtime.untilMs -= suspendedMs;
    }
    this.#recordedSinceMs -= suspendedMs;
    this.#serversClock &&= { ...this.#serversClock, offsetMs: this.#serversClock.offsetMs + suspendedMs };
  }

  /** Takes over the downtimes of the previous run, and adds the downtime between that run and this run. */
  #continue({ run: saved, isOutdated }: NonNullable<RunFile['found']>): void {
    const { clock, bootId, bootedMs = 0, previousKill, lastChangeWallMs = 0 } = this.#options;
    const ranWallMs = lastChangeWallMs + afterChangeMs;
    // A host without a battery for its clock can boot with an earlier time.
    const run = ranWallMs < clock.wallMs() ? extendedRun(saved, ranWallMs) : saved;
    const nowMs = clock.nowMs();
    const hasBooted = bootId === null || run.bootId === null ? null : bootId !== run.bootId;
    // The wall clock may be set at any time, so it is used only when the monotonic clock may have restarted.
    const elapsedMs = hasBooted === false ? nowMs - run.savedMs : clock.wallMs() - run.savedWallMs;
    const fromMs = nowMs - Math.max(0, elapsedMs);
    this.#recordedSinceMs = fromMs - run.recordedForMs;
    // If the clock was set back, the time since the last save is unknown. The saved downtimes are dated
    // relative to that save, so drop them and start the history now.
    if (elapsedMs < 0) this.#recordedSinceMs = nowMs;
    else
      this.#downtimes = run.gaps.map(({ fromAgoMs, untilAgoMs, ranForMs: _, ...downtime }) => ({
        ...downtime,
        isStartKnown: downtime.isStartKnown || downtime.startWithinMs !== undefined,
        fromMs: fromMs - fromAgoMs,
        untilMs: fromMs - untilAgoMs,
      }));
    const state = run.end === 'left' ? 'left' : 'failed';
    const reason = isOutdated || hasBooted === null ? null : reasonOf(run.end, hasBooted);
    const downtime: OwnDowntime = {
      fromMs,
      untilMs: nowMs,
      state,
      reason,
      kill: reason === 'agent_killed' ? previousKill : null,
      isStartKnown: !isOutdated && elapsedMs >= 0,
      startWithinMs: run.nextSaveMs,
      ...(hasBooted === true && { hasBooted, uptimeMs: Math.max(0, Math.round(nowMs - bootedMs)) }),
      isUnsent: hasBooted === true || elapsedMs >= reportedMsMin[state],
    };
    this.#add(downtime);
    if (hasBooted === true) this.#bootDowntime = { downtime, run, isOutdated };
  }

  /**
   * Corrects how long the host was off when NTP sets the wall clock soon after the boot. For example, a host
   * without a battery for its clock boots with the time at which it went off, and a hardware clock in local
   * time can be hours ahead.
   */
  #followClockStep(): void {
    const { clock } = this.#options;
    if (this.#bootDowntime === null || this.#isDatedByServers) return;
    if (clock.nowMs() - this.#bootDowntime.downtime.untilMs <= clockSetMs)
      this.#dateBootDowntime(clock.wallMs() - this.#bootDowntime.run.savedWallMs);
  }

  /**
   * Takes the time of the servers, and measures the downtime before this run on their clock, because the
   * clock of the host may have been wrong at either end of the downtime. The leader recognizes a logged
   * downtime by its time, so a wrong time would log earlier downtimes twice.
   *
   * The clock of the servers can be wrong too. While it is unconfirmed, it counts only if the host agrees
   * with it. After that, it counts if the host has agreed with it since the boot, or if it was not set since
   * the previous run.
   */
  #takeServersTime({ isUnconfirmed = false, ...time }: ResultOf<'leader.time'>): void {
    const { clock } = this.#options;
    const nowMs = clock.nowMs();
    const agrees = (ownWallMs: number) => Math.abs(time.wallMs - ownWallMs) < stepMsMin;
    const agreesNow = agrees(clock.wallMs());
    this.#serversClock = agreesNow || !isUnconfirmed ? { offsetMs: time.wallMs - nowMs, time } : null;
    // While the clocks differ, that of the servers may be about to be corrected.
    this.#askTimeMs = nowMs + (agreesNow && !isUnconfirmed ? askTimeMsMax : this.#askTimeBackoff.nextMs());
    if (this.#bootDowntime === null || this.#serversClock === null) return;
    const { downtime, run } = this.#bootDowntime;
    const hasAgreed = agreesNow || agrees(nowMs + this.#startOffsetMs);
    if (!hasAgreed && run.serversTime?.steps !== time.steps) return;
    const fromAgoMs = time.wallMs - (run.serversTime?.wallMs ?? run.savedWallMs);
    this.#dateBootDowntime(fromAgoMs);
    // If the servers have booted too, their measure of the downtime is no better than that of the host.
    const differs = !hasAgreed && Math.abs(clock.wallMs() - run.savedWallMs - fromAgoMs) >= stepMsMin;
    if (differs && run.serversTime?.bootedWallMs !== time.bootedWallMs) downtime.isStartKnown = false;
    this.#isDatedByServers = true;
    if (!isUnconfirmed) this.#bootDowntime = null;
  }

  /**
   * Moves the start of the downtime before this run to `fromAgoMs` before now, and all earlier downtimes by
   * as much.
   */
  #dateBootDowntime(fromAgoMs: number): void {
    const { downtime, isOutdated } = this.#bootDowntime!;
    const stepMs = fromAgoMs - (this.#options.clock.nowMs() - downtime.fromMs);
    if (Math.abs(stepMs) < stepMsMin) return;
    // A clock by which the host booted before it went off says nothing about the downtime.
    if (downtime.fromMs - stepMs > downtime.untilMs) return;
    for (const earlier of this.#downtimes.slice(0, Math.max(0, this.#downtimes.indexOf(downtime)))) {
      earlier.fromMs -= stepMs;
      earlier.untilMs -= stepMs;
    }
    if (this.#recordedSinceMs <= downtime.fromMs) this.#recordedSinceMs -= stepMs;
    downtime.fromMs -= stepMs;
    downtime.isStartKnown = !isOutdated;
  }

  #add(downtime: OwnDowntime): void {
    this.#downtimes.push(downtime);
    if (this.#downtimes.length <= downtimesMax) return;
    // Many short pauses must not push out a downtime that no leader has seen yet.
    const oldestSent = this.#downtimes.findIndex(({ isUnsent }) => !isUnsent);
    const [dropped] = this.#downtimes.splice(Math.max(0, oldestSent), 1);
    this.#recordedSinceMs = Math.max(this.#recordedSinceMs, dropped!.untilMs);
  }

  #withAges(own: OwnDowntime): Downtime {
    const { fromMs, untilMs, isUnsent: _, startWithinMs, ...downtime } = own;
    const nowMs = this.#options.clock.nowMs();
    const nextMs = this.#downtimes[this.#downtimes.indexOf(own) + 1]?.fromMs ?? nowMs;
    return {
      ...downtime,
      // With `startWithinMs`, the leader decides whether `fromAgoMs` is the start.
      ...(downtime.isStartKnown && startWithinMs !== undefined && { isStartKnown: false, startWithinMs }),
      fromAgoMs: Math.round(nowMs - fromMs),
      untilAgoMs: Math.round(nowMs - untilMs),
      ranForMs: Math.max(0, Math.round(nextMs - untilMs)),
    };
  }

  /**
   * After a boot, the downtime is measured from the saved wall time, which is wrong once the clock has been
   * set. For example, a power cut of 2 s just after the clock was set forward by 60 s would be reported as
   * 62 s.
   */
  #saveAfterClockStep(): void {
    if (this.#wasClockSet()) void this.#save(null);
  }

  #wasClockSet(): boolean {
    const { clock } = this.#options;
    return Math.abs(clock.wallMs() - clock.nowMs() - this.#savedOffsetMs) >= stepMsMin;
  }

  /** The interval counts from the start of a save, because that is the time in the file. */
  async #keepSaving(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const isIdle =
        this.#hasLeader() && !this.#wasClockSet() && !this.#downtimes.some(({ isUnsent }) => isUnsent);
      await Promise.all([this.#save(null, isIdle), sleep(this.#options.clock, runSaveIntervalMs, signal)]);
    }
  }

  #save(end: RunEnd | null, isIdle = false): Promise<void> {
    const { clock, file, node, nodeId, bootId } = this.#options;
    this.#followClockStep();
    if (this.#wasClockSet()) {
      // The clock of the servers may have been set too.
      this.#askTimeMs = clock.nowMs();
      this.#askTimeBackoff.reset();
    }
    this.#savedOffsetMs = clock.wallMs() - clock.nowMs();
    const servers = this.#serversClock;
    const run: SavedRun = {
      node,
      nodeId,
      bootId,
      savedMs: clock.nowMs(),
      savedWallMs: clock.wallMs(),
      ...(servers !== null && {
        serversTime: { ...servers.time, wallMs: Math.round(clock.nowMs() + servers.offsetMs) },
      }),
      end,
      recordedForMs: clock.nowMs() - this.#recordedSinceMs,
      gaps: this.#downtimes.map((downtime) => ({ ...this.#withAges(downtime), isUnsent: downtime.isUnsent })),
    };
    return file.save(run, isIdle);
  }

  async #send(rpc: Pick<Rpc, 'call'>): Promise<void> {
    const { clock, node, nodeId } = this.#options;
    const due = this.#downtimes.filter(
      ({ isUnsent, untilMs }) => isUnsent && clock.nowMs() - untilMs >= reportDelayMs,
    );
    if (due.length === 0 && clock.nowMs() < this.#askTimeMs) return;
    // A call may wait for a leader for seconds, and the ages in the call would then be too small. So another
    // call waits first.
    const askedMs = clock.nowMs();
    const time = await rpc.call('leader.time', {});
    if (clock.nowMs() - askedMs > answerMsMax) return;
    const isFirstTime = this.#serversClock === null;
    this.#takeServersTime(time);
    // Without the time of the servers in the file, a run that ends before its next save could not be dated on
    // their clock.
    if (isFirstTime && this.#serversClock !== null && this.#ending === null) void this.#save(null);
    // If the host and the servers have all just booted and disagree, nobody knows yet which clock is right.
    if (due.length === 0 || (this.#bootDowntime !== null && this.#serversClock === null)) return;
    this.#followClockStep();
    const gaps = due.map((downtime) => this.#withAges(downtime));
    await rpc.call('liveness.reportGaps', { node, nodeId, gaps, leaderWallMs: time.wallMs });
    for (const downtime of due) downtime.isUnsent = false;
  }
}

/**
 * Null if the agent exited with an error and the host booted later, because nothing tells whether the host
 * shut down in order.
 */
function reasonOf(end: RunEnd | null, hasBooted: boolean): Exclude<AbsenceReason, 'unreachable'> | null {
  if (end === 'left' || end === 'stopped') return hasBooted ? 'host_rebooted' : 'agent_restarted';
  if (!hasBooted) return 'agent_killed';
  return end === null ? 'host_crashed' : null;
}
