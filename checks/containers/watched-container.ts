/**
 * Determines the check status of one container. Remembers the container's restarts and the cause of its last
 * exit between runs of the check, because Docker and Podman forget them.
 */
import type { CheckMemory } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import { type CheckResult, critical, passing, warning } from '../types/check-type.ts';
import { loopWindowMs, RestartHistory, restartsInLoopMin } from '../types/restart-history.ts';
import type { Container, ContainerState, Engine } from './engine.ts';
import { type ExitCause, exitsOf, findExitCause, guessExitCause } from './exits.ts';

/**
 * How long to wait after a container's exit before treating the exit as a crash. If somebody stopped the
 * container, the events that prove this arrive a moment after the exit.
 */
const stopEventsDelayMs = 2_000;
/**
 * For how long after a container's exit each run of the check reads the engine's events again. On a busy
 * host, the events that prove a deliberate stop can arrive late.
 */
const lateEventsMsMax = 60_000;

/** The last exit of a container, identified by the time at which its run began. */
interface KnownExit {
  readonly startedAt: string;
  readonly cause: ExitCause;
  /** Whether later events can no longer change the cause. */
  readonly isFinal: boolean;
}

export class WatchedContainer {
  readonly #clock: Clock;
  readonly #firstSeenMs: number;
  readonly #history = new RestartHistory();
  #restarts = 0;
  #wasSeenRunning = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#firstSeenMs = clock.nowMs();
  }

  /**
   * Returns the check result for the container. The output is the rest of a sentence that begins with
   * "Container NAME", such as "is paused". Rejects if a request to the engine fails. The cause of an exit is
   * stored in `memory` under the id of the container, so that it is still known after a restart of the agent
   * or a change of the check.
   */
  async judge(engine: Engine, container: Container, memory?: CheckMemory): Promise<CheckResult> {
    const { Status, Error: startError } = container.State;
    switch (Status) {
      case 'running':
        this.#wasSeenRunning = true;
        return this.#judgeRunning(engine, container);
      case 'restarting':
        return this.#judgeRestarting(engine, container);
      // Podman says `stopped` until it has cleaned up after an exit.
      case 'exited':
      case 'stopped':
        // Only with Docker does `State.Error` mean that the start has failed. Podman also stores the errors
        // of other commands in that field.
        if (startError && !engine.isPodman) return critical(`could not be started: ${startError}`);
        return this.#judgeExit(engine, container, memory);
      case 'created':
        return startError ? critical(`could not be started: ${startError}`) : passing('has not been started');
      case 'paused':
        return passing('is paused');
      case 'dead':
        return critical(`is dead: the engine could not remove it. ${startError}`.trim());
      default:
        return passing(`is in the state ${Status}`, { isInconclusive: true });
    }
  }

  async #judgeRunning(engine: Engine, container: Container): Promise<CheckResult> {
    const { State, RestartCount } = container;
    const loop = await this.#findLoop(engine, container);
    if (loop !== null) return critical(loop);
    const health = State.Health?.Status ?? '';
    if (health === 'unhealthy') {
      const reason = State.Health?.Log?.at(-1)?.Output.trim();
      return critical(reason ? `is unhealthy: ${reason}` : 'is unhealthy');
    }
    if (health === 'starting') return passing('is running, but not healthy yet', { isInconclusive: true });
    // If the container has restarted lately but has not been watched for long, mark the result as
    // inconclusive, which keeps the current status. Otherwise a restart of the agent, which forgets the
    // container's restarts, would end the problem of a crash loop.
    const mayBeLoop =
      this.#hasRestartedLately(container) && this.#clock.nowMs() - this.#firstSeenMs < loopWindowMs;
    const text = health === 'healthy' ? 'is running and healthy' : 'is running';
    return passing(RestartCount > 0 ? `${text}, restarts: ${RestartCount}` : text, {
      isInconclusive: mayBeLoop,
    });
  }

  async #judgeRestarting(engine: Engine, container: Container): Promise<CheckResult> {
    const loop = await this.#findLoop(engine, container);
    if (loop !== null) return critical(loop);
    const text = `${describeExit(container.State)}, and is being restarted`;
    // Report a failure only after several restarts, because a single crash with a quick restart is no
    // problem.
    const hasFailed = container.State.ExitCode !== 0 && container.RestartCount >= restartsInLoopMin;
    return hasFailed ? critical(text) : passing(text, { isInconclusive: true });
  }

  /**
   * Returns a description of the crash loop if the container keeps restarting, or null. Uses two sources. The
   * engine's events reveal a loop in the very first run of the check, and include the exit codes. The restart
   * counter still reveals the loop when the engine has lost the events.
   */
  async #findLoop(engine: Engine, container: Container): Promise<string | null> {
    const { Id, RestartCount, State } = container;
    const needsEvents =
      this.#hasRestartedLately(container) || (this.#restarts > 0 && RestartCount > this.#restarts);
    const exits = needsEvents
      ? exitsOf(await engine.events(Id, Date.parse(State.StartedAt) - loopWindowMs))
      : [];
    this.#restarts = RestartCount;
    const last = exits.at(-1);
    const sinceWallMs = this.#clock.wallMs() - loopWindowMs;
    // Count only the last `RestartCount` exits. Older exits happened before somebody last started the
    // container by hand, for example with `docker restart`.
    const failures = exits
      .slice(-RestartCount)
      .filter(({ isClean, atWallMs }) => !isClean && atWallMs >= sinceWallMs);
    const isCounted = this.#history.isLoopAfter(RestartCount, this.#clock.nowMs(), last);
    if (!isCounted && failures.length < restartsInLoopMin) return null;
    return `keeps restarting, restarts: ${RestartCount}${last ? `, last exit code: ${last.exitCode}` : ''}`;
  }

  #hasRestartedLately({ RestartCount, State }: Container): boolean {
    return (
      RestartCount >= restartsInLoopMin && this.#clock.wallMs() - Date.parse(State.StartedAt) < loopWindowMs
    );
  }

  async #judgeExit(engine: Engine, container: Container, memory?: CheckMemory): Promise<CheckResult> {
    const { State } = container;
    const text = describeExit(State);
    // Podman has no state for a container that is about to be restarted. It shows the container as exited for a moment.
    const policy = container.HostConfig?.RestartPolicy?.Name || 'no';
    const mayRestart = engine.isPodman && policy !== 'no' && this.#ageMs(State) < stopEventsDelayMs;
    if (State.ExitCode === 0 && !State.OOMKilled) {
      return mayRestart && container.RestartCount > 0
        ? this.#judgeRestarting(engine, container)
        : passing(text);
    }
    const known = await this.#causeOfExit(engine, container, memory);
    const cause = known === 'unknown' ? guessExitCause(engine, container) : known;
    if (cause === 'stopped') return passing(`was stopped on purpose (exit code ${State.ExitCode})`);
    const latest = mayRestart ? await engine.inspect(container.Id) : null;
    if (latest !== null && latest.RestartCount > container.RestartCount)
      return this.#judgeRestarting(engine, container);
    if (known === 'crashed') return critical(text);
    const doubt = `${text}. The engine no longer knows whether somebody stopped it`;
    if (cause === 'crashed') return critical(doubt);
    // It is unknown whether the container was stopped or has crashed. Warn only if the check has seen the
    // container running. Many hosts have containers that were stopped long before the check began, and these
    // are no reason to notify anybody.
    return this.#wasSeenRunning ? warning(doubt) : passing(doubt, { isInconclusive: true });
  }

  async #causeOfExit(engine: Engine, container: Container, memory?: CheckMemory): Promise<ExitCause> {
    const { State } = container;
    const stored = memory?.get(container.Id) as KnownExit | undefined;
    const earlier = stored?.startedAt === State.StartedAt ? stored : undefined;
    if (earlier?.isFinal) return earlier.cause;
    const ageMs = this.#ageMs(State);
    let cause = await findExitCause(engine, container);
    if (cause !== 'stopped' && ageMs < stopEventsDelayMs) {
      const waitMs = Math.max(0, Math.min(stopEventsDelayMs - Math.max(0, ageMs), engine.remainingMs / 2));
      await new Promise<void>((resolve) => this.#clock.after(waitMs, resolve));
      cause = await findExitCause(engine, container);
    }
    if (cause === 'unknown' && earlier !== undefined) cause = earlier.cause;
    memory?.set(container.Id, {
      startedAt: State.StartedAt,
      cause,
      isFinal: cause === 'stopped' || ageMs > lateEventsMsMax,
    } satisfies KnownExit);
    return cause;
  }

  #ageMs({ FinishedAt }: ContainerState): number {
    return this.#clock.wallMs() - Date.parse(FinishedAt);
  }
}

function describeExit({ ExitCode, OOMKilled }: ContainerState): string {
  if (OOMKilled) return `ran out of memory, and exited with code ${ExitCode}`;
  // Mention lack of memory for the exit code 137, because Podman 4.3.1 does not always set `OOMKilled`.
  return `exited with code ${ExitCode}${ExitCode === 137 ? ' (SIGKILL, for example for lack of memory)' : ''}`;
}
