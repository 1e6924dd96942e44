/**
 * The state, nonce and PKCE verifier of one attempt to sign in. They are derived from a key of the cluster and
 * from a random value that the browser keeps. So a server stores nothing for an unauthenticated caller, any
 * server can finish the attempt, and a redirect from the provider is useless in another browser.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { denied } from '../denied.ts';

const attemptMinutesMax = 15;

export interface Attempt {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

export function beginAttempt(key: string, clientNonce: string, wallMs: number): Attempt {
  const begun = Math.floor(wallMs);
  const derive = (purpose: string) =>
    createHmac('sha256', key).update(`rollcall sign-in ${purpose}\n${begun}\n${clientNonce}`).digest('hex');
  return { state: `${begun}-${derive('state')}`, nonce: derive('nonce'), verifier: derive('verifier') };
}

/** Throws PERMISSION_DENIED if `state` belongs to another browser, or is too old. */
export function resumeAttempt(key: string, clientNonce: string, state: string, wallMs: number): Attempt {
  const begunWallMs = Number.parseInt(state, 10);
  const attempt = beginAttempt(key, clientNonce, begunWallMs);
  const [given, expected] = [Buffer.from(state), Buffer.from(attempt.state)];
  if (given.length !== expected.length || !timingSafeEqual(given, expected))
    throw denied('This sign-in was not started in this browser tab. Sign in again.');
  if (wallMs - begunWallMs > attemptMinutesMax * 60_000)
    throw denied(`This sign-in took more than ${attemptMinutesMax} minutes. Sign in again.`);
  return attempt;
}
