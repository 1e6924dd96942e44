/**
 * Limits the checks in one request to `/v1/catalog/register`, because the servers apply a registration in one
 * step.
 */
import { ExpectedError } from '../errors.ts';

export const registeredChecksMax = 250;

/** Throws TOO_LARGE if `count` is above the limit. */
export function limitRegisteredChecks(count: number): void {
  if (count <= registeredChecksMax) return;
  throw new ExpectedError(
    'TOO_LARGE',
    `the registration has ${count} checks, and the maximum is ${registeredChecksMax}. Send them in several requests`,
  );
}
