/**
 * Finds out whether a container was stopped on purpose or has crashed, from the events of Docker or Podman.
 * The exit code is not enough: `docker stop` results in 143, 137 or whatever the program chooses, and a
 * container that the kernel killed has 137 too.
 *
 * A stop can look like a crash if the agent was off at that time, and Docker has lost the events since.
 */
import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import { recordsMax } from '../items/records.ts';
import type { Container, ContainerEvent, ContainerState, Engine } from './engine.ts';
import { type RecordedEvent, recordedEventsOf } from './event-recorder.ts';
import { isUnhealthy } from './health.ts';
import { isEnabled, isService, restartPolicyOf } from './purpose.ts';

export type ExitCause =
  /** Somebody has asked the engine to stop the container. */
  | 'stopped'
  /** The program has ended with any exit code, and nobody had asked the engine for that. */
  | 'exited'
  /** Podman has ended the container because of `--health-on-failure`. */
  | 'unhealthy'
  /** The host or the engine has restarted since the container ran, and nothing shows a stop by a person. */
  | 'restart'
  /** The engine no longer has the events of the exit. */
  | 'unknown';

/** The sources from which a run of a check finds the cause of an exit. */
export interface ExitContext {
  readonly engine: Engine;
  readonly memory: CheckMemory;
  /** When the check ran for the first time, also if the agent has restarted since. */
  readonly firstRunWallMs: number;
}

/** The last exit of a container, identified by the time at which its run began. */
interface KnownExit {
  readonly startedAt: string;
  readonly cause: ExitCause;
  /** Whether later events can no longer change the cause. */
  readonly isFinal: boolean;
  /** When the run ended, if it ended by itself with an error. */
  readonly failedAt?: string;
}

/** The events that prove a stop arrive up to this long after the exit. */
export const stopEventsDelayMs = 2_000;
/**
 * For how long after an exit each run reads the events again, because they can arrive late on a busy host.
 */
const lateEventsMsMax = 60_000;
/** Docker records this exit code for the containers that it no longer finds after a power cut. */
const lostExitCode = 255;
/** SIGINT, SIGQUIT, SIGKILL and SIGTERM. */
const stopSignals = [2, 3, 9, 15];
/** The exit codes after SIGINT, SIGKILL and SIGTERM, the signals with which people stop a program. */
const stopExitCodes = [130, 137, 143];
/**
 * A `docker kill` counts as the cause of a container's exit only if the exit follows within this time. An
 * earlier signal may only have asked the program to reload its configuration.
 */
const killToExitMsMax = 10_000;
const betweenCleanupsMsMax = 5_000;
/**
 * A run that is at least this long counts as a successful start. Docker's restart policies use the same time.
 */
const successfulRunMsMin = 10_000;
/** A container that has run for longer than this before its failure counts as a service. */
const jobMsMax = 30 * 60_000;
/** A container that is started again within this time after its failure counts as a service too. */
const jobPauseMsMin = 60_000;

/**
 * Returns why a container has exited `ageMs` ago. The cause is kept in `memory` under the id of the
 * container, because the engine loses its events.
 */
export async function exitCauseOf(
  container: Container,
  ageMs: number,
  context: ExitContext,
): Promise<ExitCause> {
  const { engine, memory } = context;
  const { Id, State } = container;
  const stored = memory.get(Id) as KnownExit | undefined;
  const earlier = stored?.startedAt === State.StartedAt ? stored : undefined;
  if (earlier?.isFinal) return earlier.cause;
  // At a shutdown, units stop their containers with the same commands as a person.
  if ((await engine.hostState())?.isShuttingDown) return earlier?.cause ?? 'restart';
  let logged = await loggedCause(container, context);
  if (logged !== 'stopped' && ageMs < stopEventsDelayMs) {
    await engine.wait(stopEventsDelayMs - Math.max(0, ageMs));
    logged = await loggedCause(container, context);
  }
  const cause =
    earlier && logged !== 'stopped' && earlier.cause !== 'unknown'
      ? earlier.cause
      : await causeAfterRestarts(container, logged, context);
  const isFinal = cause === 'stopped' || ageMs > lateEventsMsMax;
  const hasFailed = (cause === 'exited' || cause === 'unknown') && hasErrorCode(State);
  if (stored !== undefined || memory.size < recordsMax)
    memory.set(Id, {
      startedAt: State.StartedAt,
      cause,
      isFinal,
      ...(hasFailed && { failedAt: State.FinishedAt }),
    } satisfies KnownExit);
  return cause;
}

/** Whether `exitCauseOf` has examined an exit of the container. */
export function hasKnownExit({ Id }: Container, memory: CheckMemory): boolean {
  return memory.has(Id);
}

/**
 * Whether a running container looks like a failed job that can still fail in the same way. The engines do not
 * mark jobs, but a job waits for longer than it runs. A container that runs for twice as long as before
 * counts as a repaired service.
 */
export function mayFailAgain(container: Container, memory: CheckMemory, nowWallMs: number): boolean {
  const last = memory.get(container.Id) as KnownExit | undefined;
  if (last?.failedAt === undefined || isService(container)) return false;
  const failedWallMs = Date.parse(last.failedAt);
  const startedWallMs = Date.parse(container.State.StartedAt);
  const failedRunMs = failedWallMs - Date.parse(last.startedAt);
  const isJob =
    failedRunMs <= jobMsMax && Math.max(failedRunMs, jobPauseMsMin) < startedWallMs - failedWallMs;
  return isJob && nowWallMs - startedWallMs < Math.max(successfulRunMsMin, 2 * failedRunMs);
}

/** Forgets the exits of removed containers. All other keys of the memory contain a colon. */
export function forgetExitsExcept(ids: ReadonlySet<string>, memory: CheckMemory): void {
  for (const key of memory.keys()) if (!key.includes(':') && !ids.has(key)) memory.delete(key);
}

/** Whether the exit looks like neither a success nor the usual answer to a stop. */
export function hasErrorCode({ ExitCode, OOMKilled }: ContainerState): boolean {
  return ExitCode !== 0 && (OOMKilled || !stopExitCodes.includes(ExitCode));
}

/** False if Podman has lost the container in a power cut or a shutdown. The exit code then has no meaning. */
export function hasRecordedExit({ StartedAt, FinishedAt, Status }: ContainerState): boolean {
  // The engines can record the start of a very short run later than its end.
  return Status !== 'created' && Date.parse(FinishedAt) > Date.parse(StartedAt) - stopEventsDelayMs;
}

/** Corrects the cause that the events show, if the host or the engine has restarted since the exit. */
async function causeAfterRestarts(
  container: Container,
  logged: ExitCause,
  { engine, memory, firstRunWallMs }: ExitContext,
): Promise<ExitCause> {
  const { State } = container;
  const finishedWallMs = Date.parse(State.FinishedAt);
  const restartsAtBoot = restartPolicyOf(container) === 'always';
  const wasRecorded = (wanted: string) =>
    recordedEventsOf(container, memory).some(({ action }) => action === wanted);
  const bootWallMs = (await engine.hostState())?.bootWallMs;
  const hasRebooted =
    bootWallMs === undefined ? !hasRecordedExit(State) : finishedWallMs < bootWallMs + 1_000;
  // At a shutdown, units stop containers as a person does, often after the agent has ended. So a stop before
  // a reboot counts only if the check has recorded it, or did not exist yet.
  const needsRecordedStop = hasRebooted && finishedWallMs >= firstRunWallMs;
  if (engine.isPodman) {
    if (!hasRebooted || logged === 'unhealthy' || (wasRecorded('die') && !restartsAtBoot)) return logged;
    // Podman keeps its events, but podman-restart.service runs `podman stop` at a shutdown.
    return logged === 'stopped' && !restartsAtBoot && !needsRecordedStop ? 'stopped' : 'restart';
  }
  if (logged !== 'unknown') return logged;
  if (needsRecordedStop) return 'restart';
  const hasRestarted = finishedWallMs <= (engine.dockerService?.readyWallMs ?? 0);
  if (hasRestarted && (restartsAtBoot || State.ExitCode === lostExitCode)) return 'restart';
  // Docker would have started this container again unless somebody had stopped it. But any `docker kill`,
  // even with SIGHUP, turns the restart policy off, and the agent misses that signal while the agent is not
  // running.
  const mayHaveCrashed = hasErrorCode(State) && finishedWallMs >= firstRunWallMs;
  if (isEnabled(container) && !wasRecorded('kill') && !mayHaveCrashed) return 'stopped';
  return hasRestarted ? 'restart' : 'unknown';
}

/** Returns the cause that the engine's own records and the recorded events show. */
async function loggedCause(container: Container, { engine, memory }: ExitContext): Promise<ExitCause> {
  const { StartedAt, FinishedAt, ExitCode, OOMKilled } = container.State;
  const podman = await engine.podmanDetails(container.Id);
  const action = podman.Config?.HealthcheckOnFailureAction ?? '';
  // With `restart`, Podman 4.3.1 stops the container and then fails to start it again.
  if (isUnhealthy(container.State) && ['kill', 'stop', 'restart'].includes(action)) return 'unhealthy';
  const logged = await engine.events(container.Id, Date.parse(StartedAt));
  const events: RecordedEvent[] = [...recordedEventsOf(container, memory), ...logged];
  const finishedWallMs = Date.parse(FinishedAt);
  const timesOf = (wanted: string) =>
    events.filter(({ action }) => action === wanted).map(({ atWallMs }) => atWallMs);

  if (timesOf('stop').length > 0) return 'stopped';
  const kill = events.findLast(({ action }) => action === 'kill');
  if (kill === undefined) {
    // Ask Podman whether a user has stopped the container. Podman also says yes after a harmless signal such
    // as SIGHUP, so its answer is only used if there was no `kill` event.
    if (podman.State?.StoppedByUser) return 'stopped';
  } else if (Math.abs(finishedWallMs - kill.atWallMs) <= killToExitMsMax && !OOMKilled) {
    // Podman does not log which signal it has sent.
    const isStop =
      kill.signal === null ? [0, ...stopExitCodes].includes(ExitCode) : stopSignals.includes(kill.signal);
    if (isStop) return 'stopped';
  }
  // Recognize `podman stop` by two `cleanup` events in quick succession, because Podman 4.3.1 often logs no
  // `stop` event. Every exit causes one `cleanup` event, and `podman stop` causes a second.
  const [first, second] = timesOf('cleanup').filter((atWallMs) => atWallMs >= finishedWallMs);
  if (second !== undefined && second - first! <= betweenCleanupsMsMax) return 'stopped';
  return timesOf('die').length > 0 ? 'exited' : 'unknown';
}

/**
 * Returns the exits of a container since a time. An exit is clean if it has the code 0 and follows a run of
 * at least 10 seconds, as with a worker that ends after each job and is restarted by design.
 */
export async function exitsOf(
  engine: Engine,
  container: Container,
  sinceWallMs: number,
): Promise<Array<ContainerEvent & { readonly isClean: boolean; readonly isOutOfMemory: boolean }>> {
  const events = await engine.events(container.Id, sinceWallMs);
  // `--health-on-failure restart` stops the container in the normal way, so the exit code is often 0.
  const wasUnhealthy =
    (await engine.podmanDetails(container.Id)).Config?.HealthcheckOnFailureAction === 'restart' &&
    (!isEnabled(container) || events.some(({ action }) => action === 'stop'));
  const runs = events.filter(({ action }) => action === 'start' || action === 'die');
  return runs.flatMap((event, index) => {
    if (event.action !== 'die') return [];
    const before = runs[index - 1];
    const isShort = before?.action === 'start' && event.atWallMs - before.atWallMs < successfulRunMsMin;
    const isOutOfMemory = events.some(
      ({ action, atWallMs }) => action === 'oom' && Math.abs(event.atWallMs - atWallMs) < stopEventsDelayMs,
    );
    return [{ ...event, isClean: event.exitCode === 0 && !isShort && !wasUnhealthy, isOutOfMemory }];
  });
}
