/**
 * Tells from the settings and the last run of a container whether it should keep running, or only runs one
 * command.
 */
import type { Container, Engine } from './engine.ts';

/** The first words of the names that Docker and Podman generate, such as `happy_turing`. */
const generatedAdjectives = new Set(
  `admiring adoring affectionate agitated amazing angry awesome beautiful blissful bold boring brave busy charming clever
  compassionate competent condescending confident cool cranky crazy dazzling determined distracted dreamy eager ecstatic
  elastic elated elegant eloquent epic exciting fervent festive flamboyant focused friendly frosty funny gallant gifted
  goofy gracious great happy hardcore heuristic hopeful hungry infallible inspiring intelligent interesting jolly jovial
  keen kind laughing loving lucid magical modest musing mystifying naughty nervous nice nifty nostalgic objective
  optimistic peaceful pedantic pensive practical priceless quirky quizzical recursing relaxed reverent romantic sad serene
  sharp silly sleepy stoic strange stupefied suspicious sweet tender thirsty trusting unruffled upbeat vibrant vigilant
  vigorous wizardly wonderful xenodochial youthful zealous zen`.split(/\s+/),
);

/** A container that runs for longer than this counts as a service. */
const finishedJobMsMax = 86_400_000;
/** A setup job of Compose may have a health check for which other containers wait, and may take this long. */
const setupJobMsMax = 3_600_000;

export function restartPolicyOf({ HostConfig }: Container): string {
  return HostConfig?.RestartPolicy?.Name || 'no';
}

/** Whether the restart policy asks for the container to run at all times. */
export function isEnabled(container: Container): boolean {
  return ['always', 'unless-stopped'].includes(restartPolicyOf(container));
}

/** Whether the container should keep running, so that even an exit with the code 0 is no success. */
export function isService(container: Container): boolean {
  return isEnabled(container) || Object.keys(container.HostConfig?.PortBindings ?? {}).length > 0;
}

/**
 * Whether the last run of an exited container looks like that of a service. Jobs such as migrations inherit
 * `EXPOSE` and `HEALTHCHECK` from the image of a service, so these settings prove nothing, but a probe that
 * has passed does.
 */
export function hasRunAsService(container: Container): boolean {
  if (isAnonymous(container)) return false;
  const { State, Config } = container;
  const runMs = Date.parse(State.FinishedAt) - Date.parse(State.StartedAt);
  if (!State.Health?.Log?.some(({ ExitCode }) => ExitCode === 0)) return runMs > finishedJobMsMax;
  return !Config?.Labels?.['com.docker.compose.project'] || runMs > setupJobMsMax;
}

/** Whether Compose starts the container only after another container is healthy or has finished. */
export function waitsForDependency({ Config }: Container): boolean {
  return /:service_(healthy|completed)/.test(Config?.Labels?.['com.docker.compose.depends_on'] ?? '');
}

/** Whether the container was given neither a name nor a restart policy. */
export function isAnonymous(container: Container): boolean {
  const adjective = /^\/?([a-z]+)_[a-z]+\d?$/.exec(container.Name ?? '')?.[1] ?? '';
  return generatedAdjectives.has(adjective) && restartPolicyOf(container) === 'no';
}

/**
 * Whether the exit of the container leaves nothing to repair: the container removes itself, is a step of a
 * build, or is an anonymous command in the foreground, whose caller gets the exit code.
 */
export async function isTemporary(engine: Engine, container: Container): Promise<boolean> {
  const { Id, Config, HostConfig } = container;
  if (HostConfig?.AutoRemove) return true;
  if (!isAnonymous(container)) return false;
  // Docker's classic builder runs its steps without a log.
  if (!engine.isPodman) return Config?.AttachStdout === true || HostConfig?.LogConfig?.Type === 'none';
  const command = (await engine.podmanDetails(Id)).Config?.CreateCommand ?? [];
  return command.includes('run') && !command.some((word) => /^(--detach(=true)?$|-[itP]*d)/.test(word));
}
