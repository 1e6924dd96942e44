/** The placeholder for an applied check that a host does not run. Its result is a warning with the reason. */
import type { CheckDefinition } from './definitions.ts';

/** The interval is long because the placeholder's result never changes. */
const refusedIntervalMs = 3_600_000;

/**
 * Marks the placeholder of a check whose secret the servers keep from a remote host, or the agent cannot read,
 * so that routes can select it.
 */
export const withheldLabels = { withheld: 'secret' } as const;

/** Returns the placeholder. `reason` completes the sentence "This applied check is not run: …". */
export function refused(definition: CheckDefinition, reason: string): CheckDefinition {
  return {
    ...definition,
    initialStatus: null,
    intervalMs: refusedIntervalMs,
    cron: null,
    startPeriodMs: 0,
    affectsDiscovery: false,
    spec: { type: 'refused', reason },
  };
}
