/**
 * Lets a remote host return by itself to servers that were restored from a backup that is older than its
 * enrollment.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import { explainRefusal, setupOf } from '../../link/enrollment/advice.ts';
import { askToReadmit } from '../../link/enrollment/connect-remote.ts';
import type { AgentContext } from './context.ts';
import { readTokenHashes } from './token-hashes.ts';

/** The shortest time between two requests, after one that the servers have answered. */
const intervalMs = 60_000;

/**
 * Returns the function to call when the server at `url` has refused the handshake with `refusal`. That
 * function resolves if the host is enrolled now. Otherwise it rejects with the refusal, to which it adds what
 * the operator can do.
 */
export function readmission(
  context: AgentContext,
): (url: string, refusal: ExpectedError, signal: AbortSignal) => Promise<void> {
  const { config, certificate, folder, host } = context;
  const { clock, enrollmentDialer } = host;
  let nextMs = Number.NEGATIVE_INFINITY;
  let advice = '';
  return async (url, refusal, signal) => {
    if (certificate !== undefined && enrollmentDialer !== undefined && clock.nowMs() >= nextMs) {
      const own = {
        ...certificate.credentials(),
        clusterId: folder.meta.clusterId ?? '',
        secretHashes: await readTokenHashes(context),
      };
      const { outcome } = await askToReadmit(enrollmentDialer, url, own, signal, clock);
      if (outcome === 'enrolled') return;
      if (outcome === 'unavailable') throw refusal;
      if (context.endsIfRemoved && (outcome === 'removed' || outcome === 'notEnrolled'))
        context.onEnd(new ExpectedError('NODE_REMOVED'));
      nextMs = clock.nowMs() + intervalMs;
      advice = `; ${explainRefusal(outcome, setupOf(config)).advice}`;
    }
    throw new ExpectedError(
      refusal.code,
      refusal.message.includes('rollcall enroll') ? refusal.message : refusal.message + advice,
    );
  };
}
