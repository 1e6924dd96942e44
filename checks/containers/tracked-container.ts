/**
 * Observes whether one container works. Remembers its restarts between runs, because Docker and Podman forget
 * them.
 */
import type { Clock } from '../../proto/runtime/host.ts';
import type { Observation } from '../items/verdict.ts';
import {
  burstMsMax,
  lifetimeInLoopMsMax,
  loopWindowMs,
  RestartHistory,
  restartsInLoopMin,
} from '../types/restart-history.ts';
import { type RestartCause, SlowRestarts } from '../types/slow-restarts.ts';
import type { Container, ContainerState, Engine } from './engine.ts';
import {
  type ExitCause,
  type ExitContext,
  exitCauseOf,
  exitsOf,
  hasErrorCode,
  hasKnownExit,
  hasRecordedExit,
  mayFailAgain,
  stopEventsDelayMs,
} from './exits.ts';
import {
  betweenProbesMsMax,
  failsAcrossRestarts,
  isUnhealthy,
  lastProbeWallMs,
  withProbeOutput,
} from './health.ts';
import {
  hasRunAsService,
  isAnonymous,
  isEnabled,
  isService,
  isTemporary,
  restartPolicyOf,
  waitsForDependency,
} from './purpose.ts';
import { dependenciesOf } from './services.ts';

/** How long a new container or a missing replica may take to start. */
export const startMsMax = 60_000;
/** How long a container may be `dead` without an error. */
const removalMsMax = 20_000;

/** What all containers of one run of a check share. */
export interface ContainerRun extends ExitContext {
  /** Whether the check has a name, and not a pattern. */
  readonly isNamed: boolean;
}

export class TrackedContainer {
  readonly #clock: Clock;
  readonly #firstSeenMs: number;
  readonly #history = new RestartHistory();
  #slow: SlowRestarts | undefined;
  /** Says how often the container was restarted lately, if that is a warning. */
  #slowLoop: string | null = null;
  /** Describes the exit before the newest restart, or is ''. The engine's state no longer shows that exit. */
  #lastExit = '';
  #restarts: number | undefined;
  /** When the current series of automatic restarts began. Infinity if there is none. */
  #restartsSinceWallMs = Infinity;
  #deadSinceMs: number | undefined;
  /**
   * The newest health probe, and its end on the monotonic clock, so that a step of the wall clock does not
   * age it.
   */
  #probe: { readonly endWallMs: number; readonly endMs: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#firstSeenMs = clock.nowMs();
  }

  /**
   * Returns null for a container that the check ignores. The output is the rest of a sentence that begins
   * with "Container NAME", such as "is paused". `hasProblem` says whether the container, or the one that it
   * replaces, has failed without a success since. Rejects if a request to the engine fails.
   */
  async observe(container: Container, run: ContainerRun, hasProblem: boolean): Promise<Observation | null> {
    const { Status, StartedAt, Error: error } = container.State;
    switch (Status) {
      case 'running':
        return this.#observeRunning(run, container, hasProblem);
      case 'restarting':
        return this.#observeRestarting(run, container);
      case 'paused':
        // A pause does not excuse a later end, so a pattern must keep its record that the container was
        // working.
        return { state: run.isNamed ? 'stopped' : 'undecided', output: 'is paused' };
      // Podman says `stopped` until it has cleaned up after an exit, and can say `created` after a reboot.
      case 'exited':
      case 'stopped':
      case 'initialized':
      case 'created':
        if (!run.isNamed && (await isTemporary(run.engine, container))) return null;
        return Date.parse(StartedAt) > 0
          ? this.#observeExit(container, run)
          : this.#observeNew(container, run);
      case 'dead':
        // Docker can also say `dead` for a moment during a removal that succeeds.
        this.#deadSinceMs ??= this.#clock.nowMs();
        if (!error && this.#clock.nowMs() - this.#deadSinceMs < removalMsMax)
          return undecided('is being removed');
        return broken(`is dead: the engine could not remove it. ${error}`.trim());
      default:
        // Podman says `stopping` while it ends an unhealthy container. In a loop of restarts, that can be
        // most of the time.
        if (Status === 'stopping' && isUnhealthy(container.State))
          return broken(withProbeOutput('is unhealthy', container.State));
        return undecided(`is in the state ${Status}`);
    }
  }

  async #observeRunning(run: ContainerRun, container: Container, hasProblem: boolean): Promise<Observation> {
    const { engine, memory } = run;
    const { State, RestartCount } = container;
    const loop = await this.#findLoop(run, container);
    if (loop !== null) return broken(loop);
    if (isUnhealthy(State)) return broken(withProbeOutput('is unhealthy', State));
    if (engine.isPodman && failsAcrossRestarts(container))
      return broken(withProbeOutput('was restarted, but has not become healthy', State));
    if (await this.#isProbeOverdue(engine, container))
      return broken('is running, but its health check hangs or is no longer started');
    const health = State.Health?.Status ?? '';
    if (health === 'starting') return undecided('is running, but not healthy yet');
    if (health === 'unhealthy') return undecided('is running, and waits for its next health check');
    if (health !== 'healthy' && mayFailAgain(container, memory, this.#clock.wallMs()))
      return undecided('is running again');
    const isUnproven = health !== 'healthy' && this.#isUnproven(container, memory);
    if (hasProblem && isUnproven)
      return undecided(`has been running for less than ${lifetimeInLoopMsMax / 1_000} seconds`);
    // A restart of the agent forgets the container's restarts, and must not end the problem of a crash loop.
    const mayBeLoop =
      this.#hasRestartedLately(container) && this.#clock.nowMs() - this.#firstSeenMs < loopWindowMs;
    const text = health === 'healthy' ? 'is running and healthy' : 'is running';
    const output = RestartCount > 0 ? `${text}, restarts: ${RestartCount}` : text;
    if (this.#slowLoop !== null && !mayBeLoop)
      return {
        state: 'broken',
        severity: 'warning',
        output: `${text}, but was ${this.#slowLoop}${this.#lastExit}`,
      };
    return { state: mayBeLoop || (isUnproven && RestartCount > 0) ? 'undecided' : 'working', output };
  }

  /**
   * Whether a replacement, or a container that the engine had to restart, has run too briefly to end a
   * problem. An attempted fix often crashes in the same way. A clean exit is a success.
   */
  #isUnproven(container: Container, memory: ContainerRun['memory']): boolean {
    const isYoung = this.#clock.wallMs() - Date.parse(container.State.StartedAt) < lifetimeInLoopMsMax;
    return (
      isYoung &&
      !this.#history.exitsCleanly &&
      (container.RestartCount > 0 || !hasKnownExit(container, memory))
    );
  }

  /**
   * Podman 4.3.1 and 5.4.2 wait without a limit for a probe that hangs, and keep the last health meanwhile.
   */
  async #isProbeOverdue(engine: Engine, container: Container): Promise<boolean> {
    if (!engine.isPodman) return false;
    const { Id, State } = container;
    const nowMs = this.#clock.nowMs();
    const endWallMs = lastProbeWallMs(State);
    if (this.#probe?.endWallMs !== endWallMs)
      this.#probe = { endWallMs, endMs: this.#probe ? nowMs : nowMs - (this.#clock.wallMs() - endWallMs) };
    const limitMs = betweenProbesMsMax(container);
    if (nowMs - this.#probe.endMs <= limitMs) return false;
    if (!State.Health?.Log?.length) {
      // Podman runs no probes without systemd, or before the container's startup check has passed.
      if ((await engine.hostState()) === null) return false;
      if ((await engine.podmanDetails(Id)).Config?.StartupHealthCheck) return false;
    }
    const events = await engine.events(Id, this.#clock.wallMs() - limitMs);
    return !events.some(({ action }) => action === 'unpause');
  }

  async #observeRestarting(run: ContainerRun, container: Container): Promise<Observation> {
    const loop = await this.#findLoop(run, container);
    if (loop !== null) return broken(loop);
    const text = `${describeExit(container.State)}, and is being restarted`;
    // Report a failure only after several restarts, because a single crash with a quick restart is no
    // problem.
    const hasFailed = container.State.ExitCode !== 0 && container.RestartCount >= restartsInLoopMin;
    return hasFailed && this.#outlastsBurst(container.State) ? broken(text) : undecided(text);
  }

  /**
   * Returns a description of the crash loop if the container keeps restarting, or null. Uses two sources. The
   * engine's events reveal a loop in the very first run of the check, and include the exit codes. The restart
   * counter still reveals the loop when the engine has lost the events.
   */
  async #findLoop({ engine, memory, isNamed }: ContainerRun, container: Container): Promise<string | null> {
    const { RestartCount, State } = container;
    const needsEvents =
      this.#hasRestartedLately(container) || RestartCount > (this.#restarts ?? RestartCount);
    const exits = needsEvents
      ? await exitsOf(engine, container, Date.parse(State.StartedAt) - loopWindowMs)
      : [];
    const wasReset = RestartCount < (this.#restarts ?? 0);
    this.#restarts = RestartCount;
    const last = exits.at(-1);
    if (last?.exitCode)
      this.#lastExit = `. It last ${describeExit({ ExitCode: last.exitCode, OOMKilled: last.isOutOfMemory })}`;
    else if (needsEvents) this.#lastExit = '';
    // For a check that names a container, this warning would take a running service out of `?passing`.
    if (!isNamed) {
      this.#slow ??= new SlowRestarts(container.Id);
      const cause = restartCauseOf(container, last?.exitCode);
      const seen = { counter: RestartCount, cause, nowMs: this.#clock.nowMs(), bootMs: 0 };
      this.#slowLoop = this.#slow.warningAfter(memory, seen);
    }
    const sinceWallMs = this.#clock.wallMs() - loopWindowMs;
    // Count only the last `RestartCount` exits. Older exits happened before somebody last started the
    // container by hand, for example with `docker restart`.
    const failures = exits
      .slice(-RestartCount)
      .filter(({ isClean, atWallMs }) => !isClean && atWallMs >= sinceWallMs);
    const isCounted = this.#history.isLoopAfter(RestartCount, this.#clock.nowMs(), last);
    const newestWallMs = Math.max(Date.parse(State.StartedAt), Date.parse(State.FinishedAt));
    this.#restartsSinceWallMs =
      RestartCount === 0 || wasReset || newestWallMs < sinceWallMs || this.#history.exitsCleanly
        ? Infinity
        : Math.min(this.#restartsSinceWallMs, failures[0]?.atWallMs ?? newestWallMs);
    if ((!isCounted && failures.length < restartsInLoopMin) || !this.#outlastsBurst(State)) return null;
    return `keeps restarting, restarts: ${RestartCount}${last ? `, last exit code: ${last.exitCode}` : ''}`;
  }

  /** Whether the restarts have gone on for too long to be one failure. Call `#findLoop` first. */
  #outlastsBurst({ Status, StartedAt }: ContainerState): boolean {
    const untilWallMs = Status === 'running' ? Date.parse(StartedAt) : this.#clock.wallMs();
    return untilWallMs - this.#restartsSinceWallMs > burstMsMax;
  }

  #hasRestartedLately({ RestartCount, State }: Container): boolean {
    return (
      RestartCount >= restartsInLoopMin && this.#clock.wallMs() - Date.parse(State.StartedAt) < loopWindowMs
    );
  }

  /** Observes a container that has never run. */
  #observeNew(container: Container, run: ContainerRun): Observation {
    const { State, Created } = container;
    if (State.Error) return failure(`could not be started: ${State.Error}`, Created, container, run);
    const needed = dependenciesOf(container.Config?.Labels ?? {}).join(', ');
    const output = `was created, but has not been started${needed && `. It depends on ${needed}`}`;
    if (this.#clock.wallMs() - Date.parse(Created) < startMsMax) return undecided(output);
    return down(output, container, run.isNamed || waitsForDependency(container));
  }

  async #observeExit(container: Container, run: ContainerRun): Promise<Observation | null> {
    const { engine } = run;
    const { State } = container;
    // Only with Docker does `State.Error` mean that the start has failed. Podman also stores the errors
    // of other commands in that field.
    if (State.Error && !engine.isPodman) {
      const output = `could not be started: ${State.Error}`;
      // Docker records no time for a failed start. The error is new if the check has seen the container
      // without it.
      return hasKnownExit(container, run.memory)
        ? broken(output)
        : failure(output, State.FinishedAt, container, run);
    }
    const ageMs = this.#clock.wallMs() - Date.parse(State.FinishedAt);
    const cause = await exitCauseOf(container, ageMs, run);
    if (cause === 'stopped')
      return { state: 'stopped', output: `was stopped on purpose (exit code ${State.ExitCode})` };
    if (cause === 'restart' && (await engine.isHostBootingOrShuttingDown()))
      return undecided('is not running while the host boots or shuts down');
    if (ageMs < stopEventsDelayMs || cause === 'restart') {
      // Podman shows a container as exited for a moment while it restarts or removes the container. And the
      // last unit of a boot may have started the container since it was inspected.
      const latest = await engine.inspect(container.Id);
      if (latest === null) return null;
      if (latest.RestartCount > container.RestartCount || latest.State.StartedAt !== State.StartedAt)
        return this.#observeRestarting(run, container);
    }
    return observeUnwantedExit(container, cause, run);
  }
}

/** `exitCode` is undefined if the engine has no event of the exit. */
function restartCauseOf(container: Container, exitCode: number | undefined): RestartCause {
  if (exitCode === undefined) return restartPolicyOf(container) === 'on-failure' ? 'failure' : 'unknown';
  return exitCode === 0 ? 'clean exit' : 'failure';
}

/** Observes a container that has ended, and for which no stop by a person is known. */
function observeUnwantedExit(container: Container, cause: ExitCause, run: ContainerRun): Observation {
  const { State } = container;
  const { engine, isNamed } = run;
  if (cause === 'unhealthy')
    return broken(withProbeOutput('was ended by Podman because it was unhealthy', State));
  const exit = describeExit(State);
  if (cause === 'restart') {
    const text = 'is not running after a restart of the host or the engine';
    // A container that was started after the last run of the check counts too, unless it may be a finished
    // job.
    if (!hasRecordedExit(State)) return failure(text, State.StartedAt, container, run);
    const output = `${text}. It ${exit}`;
    const isNew = State.ExitCode !== 0 && Date.parse(State.StartedAt) >= run.firstRunWallMs;
    return isNew || hasErrorCode(State)
      ? failure(output, State.FinishedAt, container, run)
      : down(output, container, isNamed);
  }
  const output =
    cause === 'unknown' ? `${exit}. The engine no longer knows whether somebody stopped it` : exit;
  if (State.ExitCode === 0) {
    // Without systemd, the loss of Docker's events is the only sign of its restart.
    const mayBeRestart = cause === 'unknown' && !engine.isPodman && engine.dockerService === null;
    return isNamed || isService(container) || hasRunAsService(container) || mayBeRestart
      ? down(output, container, isNamed)
      : { state: 'finished', output: exit };
  }
  const hasCrashed = cause !== 'unknown' || hasErrorCode(State);
  return hasCrashed ? failure(output, State.FinishedAt, container, run) : down(output, container, isNamed);
}

/**
 * Observes a container that has failed at the time `failedAt`. Many hosts have failed containers that nobody
 * needs: anonymous ones, and those from before the check existed. These count only if the check has seen them
 * work.
 */
function failure(output: string, failedAt: string, container: Container, run: ContainerRun): Observation {
  const isNew = Date.parse(failedAt) >= run.firstRunWallMs && !isAnonymous(container);
  return isNew || run.isNamed || restartPolicyOf(container) !== 'no'
    ? broken(output)
    : down(output, container, false);
}

function down(output: string, container: Container, isRequired: boolean): Observation {
  // No recorded stop has this `runId`, because `exitCauseOf` remembers stops itself.
  return { state: 'down', output, isExpected: isRequired || isEnabled(container), runId: container.Id };
}

function broken(output: string): Observation {
  return { state: 'broken', output };
}

function undecided(output: string): Observation {
  return { state: 'undecided', output };
}

function describeExit({ ExitCode, OOMKilled }: Pick<ContainerState, 'ExitCode' | 'OOMKilled'>): string {
  if (OOMKilled && ExitCode === 0) return 'exited with code 0, after one of its processes ran out of memory';
  if (OOMKilled) return `ran out of memory, and exited with code ${ExitCode}`;
  // Mention lack of memory for the exit code 137, because Podman 4.3.1 does not always set `OOMKilled`.
  return `exited with code ${ExitCode}${ExitCode === 137 ? ' (SIGKILL, for example for lack of memory)' : ''}`;
}
