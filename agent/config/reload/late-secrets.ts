/** Waits for the secret files that checks could not read when the agent started. A mount may bring them later. */
import { access, constants } from 'node:fs/promises';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import type { AgentConfig } from '../agent-config.ts';
import { allChecks } from './config-diff.ts';

const pollMs = 2_000;

/** Resolves with true once all these files can be read, and with false if no check waits for one any more. */
export async function lateSecretsAreReadable(
  config: () => Pick<AgentConfig, 'checks' | 'services'>,
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  while (!signal.aborted) {
    const files = allChecks(config()).flatMap(
      ({ spec }) => (spec.type === 'refused' && spec.secretFiles) || [],
    );
    if (files.length === 0) break;
    const reads = await Promise.allSettled(files.map((file) => access(file, constants.R_OK)));
    if (reads.every(({ status }) => status === 'fulfilled')) return !signal.aborted;
    await sleep(clock, pollMs, signal);
  }
  return false;
}
