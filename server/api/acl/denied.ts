import { ExpectedError } from '../../../proto/errors.ts';

/** Returns a PERMISSION_DENIED error whose text begins as in Consul. */
export function denied(reason: string): ExpectedError {
  return new ExpectedError('PERMISSION_DENIED', `Permission denied: ${reason}`);
}
