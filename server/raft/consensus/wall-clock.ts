/**
 * The wall clock that a server uses instead of that of its host, so that a wrong clock does no harm.
 *
 * - This clock continues from the newest Raft command with the cluster time, so setting the host's clock does
 *   not move it.
 * - Each server asks the others for the clocks of their hosts. If the median differs from this clock, the
 *   leader writes a `clock.step`, which moves this clock and all running durations together
 *   (`server/state/fsm/cluster/clock.ts`). So one wrong clock among three servers has no effect.
 * - After a stop of all servers, this clock jumps forward without a step, so that the time of the stop
 *   counts. The host's monotonic clock gives the length of the stop. If the host has rebooted, the median of
 *   the hosts' clocks gives it, and NTP may still correct that length
 *   (`server/state/fsm/unconfirmed-stop.ts`).
 */
import { isExpected } from '../../../proto/errors.ts';
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Subscribe } from '../../../proto/runtime/tasks/notifier.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import type { ClockReport } from '../../../proto/schema/rpc/cluster.ts';
import { clockToleranceMs } from '../../state/fsm/cluster/clock.ts';
import type { ClusterClock } from '../../state/fsm/cluster-clock.ts';
import type { State } from '../../state/fsm/state.ts';
import { unconfirmedMs, unconfirmedStop } from '../../state/fsm/unconfirmed-stop.ts';

/** Ties this clock to the host's monotonic clock, which keeps running while the server is stopped. */
export interface BootOffset {
  readonly bootId: string;
  /** This clock without all its steps, minus the monotonic clock. */
  readonly offsetMs: number;
}

export interface WallClockPorts {
  readonly id: ServerId;
  /** Changes with each boot of the host. Null if it is unknown. */
  readonly bootId: string | null;
  /** The last result of `bootOffset()` before this server was started. */
  readonly savedOffset: BootOffset | null;
  /** The clocks of this host. */
  readonly clock: Clock;
  readonly clusterClock: ClusterClock;
  state(): Readonly<State>;
  leader(): ServerId | null;
  voters(): readonly ServerId[];
}

/**
 * Time between two questions to a server. After a start, the first answers must arrive before an election can
 * end.
 */
const askEveryMs = { inSync: 5_000, otherwise: 250 };
/** An answer that took longer is not exact enough. Its error is at most half of this time. */
const answerMsMax = 2_000;
/** A server that has not answered for this long has no say in the median. */
const forgetMs = 15_000;
/**
 * The servers do not follow clocks that are earlier than this, such as that of a host that has booted
 * in 1970. Stored times cannot move to before 1970, so such a step would make running durations longer.
 */
const earliestWallMs = Date.UTC(2000, 0, 1);

/** Returns the timers and the monotonic clock of `host` with another wall clock. */
export function withWallClock(host: Clock, wallMs: () => number): Clock {
  return { nowMs: () => host.nowMs(), after: (delayMs, run) => host.after(delayMs, run), wallMs };
}

export class WallClock {
  readonly #ports: WallClockPorts;
  /**
   * For each other server, the wall clock of its host minus the monotonic clock of this host, and when it
   * answered.
   */
  readonly #others = new Map<ServerId, { readonly offsetMs: number; readonly atMs: number }>();
  /** The term of the leader whose cluster time this server has taken over; null after a start. */
  #syncedTerm: number | null = null;
  #bootOffset: BootOffset | null;

  constructor(ports: WallClockPorts) {
    this.#ports = ports;
    this.#bootOffset = ports.savedOffset?.bootId === ports.bootId ? ports.savedOffset : null;
  }

  /** The time in Unix milliseconds. While the host's clock is right, this is exactly that clock. */
  get ms(): number {
    const continuedMs = this.#continuedMs;
    const hostMs = this.#ports.clock.wallMs();
    const ms = this.#isInSync ? continuedMs : Math.max(continuedMs, this.#afterStopMs ?? hostMs);
    return Math.abs(hostMs - ms) <= clockToleranceMs ? hostMs : Math.round(ms);
  }

  /**
   * Whether only the wall clocks of the hosts tell this server how much time has passed since the last leader
   * ran.
   */
  get isAfterBoot(): boolean {
    return !this.#isInSync && this.#bootOffset === null && this.#ports.state().electedTerm > 0;
  }

  /**
   * Returns the step that would take this clock to the median of the hosts' clocks, or 0 if none is needed.
   */
  neededStepMs(): number {
    const { ms } = this;
    const medianMs = this.#medianMs();
    if (medianMs === null || medianMs < earliestWallMs) return 0;
    const stepMs = Math.round(medianMs - ms);
    // Clocks by which the servers started before they stopped are probably wrong, so NTP gets time to set
    // them.
    const state = this.#ports.state();
    if (unconfirmedStop(state, ms) !== null && -stepMs > unconfirmedMs(state, ms) + clockToleranceMs)
      return 0;
    // After a step by just over the tolerance, `ms` could return to the host's clock, and the step would
    // repeat for ever.
    const followsHost = Math.abs(this.#ports.clock.wallMs() - ms) < clockToleranceMs / 2;
    return Math.abs(stepMs) > (followsHost ? 2 : 1) * clockToleranceMs ? stepMs : 0;
  }

  /**
   * Returns what to save for `savedOffset`, or null if this server has not known the time since its host has
   * booted.
   */
  bootOffset(): BootOffset | null {
    const { bootId, clock, state } = this.#ports;
    if (bootId !== null && this.#isInSync)
      this.#bootOffset = { bootId, offsetMs: Math.round(this.ms - state().clock.steppedMs - clock.nowMs()) };
    return this.#bootOffset;
  }

  /**
   * Call this on the leader once its `leader.elected` is applied. Its cluster time is then that of the
   * cluster.
   */
  lead(): void {
    this.#syncedTerm = this.#ports.state().electedTerm;
  }

  /** Returns the answer to `server.clock`. */
  report(): ClockReport {
    const { clock, clusterClock } = this.#ports;
    const syncedTerm = this.#isInSync ? this.#syncedTerm : null;
    return { hostWallMs: clock.wallMs(), clusterMs: clusterClock.ms, syncedTerm };
  }

  /** Asks the other voters for their clocks until `signal` aborts. `onChange` reports changes of the state. */
  async follow(rpc: (server: ServerId) => Rpc, onChange: Subscribe, signal: AbortSignal): Promise<void> {
    const { id, clock, voters } = this.#ports;
    const waiting = new Map<ServerId, Promise<unknown>>();
    let askedMs = Number.NEGATIVE_INFINITY;
    const idle = {
      forMs: () => (this.#isInSync ? askedMs + askEveryMs.inSync - clock.nowMs() : 0),
      onChange,
    };
    await every({ clock, signal, intervalMs: askEveryMs.otherwise, firstMs: 0, idle }, () => {
      if (idle.forMs() >= 1) return;
      askedMs = clock.nowMs();
      for (const [server, { atMs }] of this.#others)
        if (askedMs - atMs > forgetMs) this.#others.delete(server);
      // Do not wait for the answers, because a server that is down must not delay the questions to the
      // others.
      for (const server of voters().filter((voter) => voter !== id && !waiting.has(voter)))
        waiting.set(
          server,
          this.#ask(server, rpc).finally(() => waiting.delete(server)),
        );
    });
  }

  /**
   * Whether the cluster time of this server is that of the newest leader. After a restart, it lacks the time
   * of the stop.
   */
  get #isInSync(): boolean {
    return this.#syncedTerm === this.#ports.state().electedTerm;
  }

  get #continuedMs(): number {
    const { events, clusterMs } = this.#ports.state();
    return events.wallMs + this.#ports.clusterClock.ms - clusterMs;
  }

  /**
   * The time for a server that may have missed some of the cluster time, or null if only the host's clock is
   * known.
   */
  get #afterStopMs(): number | null {
    const { clock, state } = this.#ports;
    if (this.#bootOffset === null) return this.#medianMs();
    return clock.nowMs() + this.#bootOffset.offsetMs + state().clock.steppedMs;
  }

  /**
   * Returns the median of the hosts' clocks, or null unless those of a majority are known. Of two clocks that
   * differ, the clock nearer to the time of the cluster wins, because the other is probably the clock that
   * was set.
   */
  #medianMs(): number | null {
    const { id, clock, voters } = this.#ports;
    const nowMs = clock.nowMs();
    const all = voters();
    const times = all.flatMap((voter) => {
      if (voter === id) return [clock.wallMs()];
      const other = this.#others.get(voter);
      return other === undefined || nowMs - other.atMs > forgetMs ? [] : [nowMs + other.offsetMs];
    });
    if (times.length * 2 <= all.length) return null;
    times.sort((a, b) => a - b);
    const [lowMs, highMs] = [times[(times.length - 1) >> 1]!, times[times.length >> 1]!];
    return Math.abs(lowMs - this.#continuedMs) <= Math.abs(highMs - this.#continuedMs) ? lowMs : highMs;
  }

  async #ask(server: ServerId, rpc: (server: ServerId) => Rpc): Promise<void> {
    const { clock } = this.#ports;
    const sentMs = clock.nowMs();
    try {
      const report = await rpc(server).call('server.clock', {}, { timeoutMs: answerMsMax });
      const atMs = clock.nowMs();
      // The timeout does not count a pause of this process.
      if (atMs - sentMs > answerMsMax) return;
      // The other server read its clocks about halfway through the call.
      const ageMs = (atMs - sentMs) / 2;
      this.#others.set(server, { offsetMs: report.hostWallMs + ageMs - atMs, atMs });
      this.#takeClusterTime(server, report.clusterMs + ageMs, report.syncedTerm);
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
  }

  /**
   * Takes over the cluster time of the leader, or of any server that has kept running while this server was
   * stopped. An idle cluster writes no commands from which this server could learn that time.
   */
  #takeClusterTime(server: ServerId, clusterMs: number, syncedTerm: number | null): void {
    const { clusterClock, state, leader } = this.#ports;
    const { electedTerm } = state();
    if (syncedTerm === null || syncedTerm < electedTerm) return;
    if (this.#isInSync && server !== leader()) return;
    clusterClock.set(Math.max(clusterMs, state().clusterMs));
    if (syncedTerm === electedTerm) this.#syncedTerm = electedTerm;
  }
}
