/** Interprets the results of a container's own `HEALTHCHECK`. */
import type { Container, ContainerState } from './engine.ts';

/** How much later than planned a probe may end on a busy host. */
const probeDelayMsMax = 30_000;
const retriesDefault = 3;

/**
 * Whether probes have failed. Docker also says `unhealthy` after a pause or an exit, but then counts no
 * failure.
 */
export function isUnhealthy({ Health }: ContainerState): boolean {
  return Health?.Status === 'unhealthy' && Health.FailingStreak !== 0;
}

/**
 * Whether Podman has restarted an unhealthy container, and the probes have failed again. A restart keeps
 * their count.
 */
export function failsAcrossRestarts({ Config, State: { Health } }: Container): boolean {
  return (
    Health?.Status === 'starting' &&
    (Health.FailingStreak ?? 0) > (Config?.Healthcheck?.Retries || retriesDefault)
  );
}

/** Appends the output of the newest probe to a text. */
export function withProbeOutput(text: string, { Health }: ContainerState): string {
  const output = Health?.Log?.at(-1)?.Output.trim();
  return output ? `${text}: ${output}` : text;
}

/** Returns when the newest probe has ended, or when the container was started if that is later. */
export function lastProbeWallMs({ Health, StartedAt }: ContainerState): number {
  return Math.max(Date.parse(StartedAt), Date.parse(Health?.Log?.at(-1)?.End ?? StartedAt));
}

/**
 * Returns the longest normal time between the results of two probes, or Infinity if no probes are scheduled.
 */
export function betweenProbesMsMax({ Config, State }: Container): number {
  const { Interval = 0, Timeout = 0, StartPeriod = 0 } = Config?.Healthcheck ?? {};
  if (Interval <= 0 || !State.Health?.Status) return Number.POSITIVE_INFINITY;
  const startNs = State.Health.Status === 'starting' ? StartPeriod : 0;
  return (2 * (Interval + Timeout) + startNs) / 1e6 + probeDelayMsMax;
}
