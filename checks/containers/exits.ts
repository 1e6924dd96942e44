/**
 * Finds out whether a container was stopped on purpose or has crashed, from the events of Docker or Podman.
 * The exit code is not enough: `docker stop` results in 143, 137 or whatever the program chooses, and a
 * container that the kernel killed has 137 too.
 */
import type { Container, ContainerEvent, Engine } from './engine.ts';

/** Why a container has exited. It is `unknown` if the engine no longer has the events of the exit. */
export type ExitCause = 'stopped' | 'crashed' | 'unknown';

/** The exit codes after SIGINT, SIGKILL and SIGTERM, the signals with which people stop a program. */
const stopExitCodes = [130, 137, 143];
/**
 * A `docker kill` counts as the cause of a container's exit only if the exit follows within this time. An
 * earlier signal may only have asked the program to reload its configuration.
 */
const killToExitMsMax = 10_000;
const betweenCleanupsMsMax = 5_000;
/** A run that is at least this long counts as a successful start. Docker's restart policies use the same time. */
const successfulRunMsMin = 10_000;

/** Finds out why a container that is not running has exited with a code other than 0. */
export async function findExitCause(engine: Engine, container: Container): Promise<ExitCause> {
  const { StartedAt, FinishedAt, ExitCode, OOMKilled } = container.State;
  const events = await engine.events(container.Id, Date.parse(StartedAt));
  const finishedWallMs = Date.parse(FinishedAt);
  const timesOf = (wanted: string) =>
    events.filter(({ action }) => action === wanted).map(({ atWallMs }) => atWallMs);

  if (timesOf('stop').length > 0) return 'stopped';
  const lastKillWallMs = timesOf('kill').at(-1);
  if (lastKillWallMs === undefined) {
    // Ask Podman whether a user has stopped the container. Podman also says yes after a harmless signal such
    // as SIGHUP, so its answer is only used if there was no `kill` event.
    if (await engine.isStoppedByUser(container.Id)) return 'stopped';
  } else if (
    finishedWallMs - lastKillWallMs <= killToExitMsMax &&
    stopExitCodes.includes(ExitCode) &&
    !OOMKilled
  ) {
    return 'stopped';
  }
  // Recognize `podman stop` by two `cleanup` events in quick succession, because Podman 4.3.1 often logs no
  // `stop` event. Every exit causes one `cleanup` event, and `podman stop` causes a second.
  const [first, second] = timesOf('cleanup').filter((atWallMs) => atWallMs >= finishedWallMs);
  if (second !== undefined && second - first! <= betweenCleanupsMsMax) return 'stopped';
  return timesOf('die').length > 0 ? 'crashed' : 'unknown';
}

/**
 * Guesses whether a container was stopped or has crashed, when the engine no longer has the events of the
 * exit. Returns `unknown` if a stop and a crash would look the same.
 */
export function guessExitCause(engine: Engine, { State, HostConfig }: Container): ExitCause {
  // With these restart policies, Docker would have restarted the container after a crash, so somebody must
  // have stopped it. The same cannot be concluded for Podman, which has no daemon that restarts containers
  // after a reboot.
  const policy = HostConfig?.RestartPolicy?.Name ?? '';
  if (!engine.isPodman && ['always', 'unless-stopped'].includes(policy)) return 'stopped';
  return stopExitCodes.includes(State.ExitCode) && !State.OOMKilled ? 'unknown' : 'crashed';
}

/**
 * Returns the exits among the events of a container. An exit is clean if it has the code 0 and follows a run of at least
 * 10 seconds, as with a worker that ends after each job and is restarted by design.
 */
export function exitsOf(
  events: readonly ContainerEvent[],
): Array<ContainerEvent & { readonly isClean: boolean }> {
  const runs = events.filter(({ action }) => action === 'start' || action === 'die');
  return runs.flatMap((event, index) => {
    if (event.action !== 'die') return [];
    const before = runs[index - 1];
    const isShort = before?.action === 'start' && event.atWallMs - before.atWallMs < successfulRunMsMin;
    return [{ ...event, isClean: event.exitCode === 0 && !isShort }];
  });
}
