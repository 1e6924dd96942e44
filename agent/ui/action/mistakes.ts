/** Why an action was not done. */
import { messageOf } from '../../../proto/errors.ts';
import type { ApiFieldErrors } from '../../../proto/schema/api/definitions.ts';
import { ApiError } from '../data/api.ts';

/** The first part of a path is the label or the key of a field. An empty path stands for the whole action. */
export type Mistakes = ApiFieldErrors['Errors'];

/** Returns an error like the one with which the servers refuse a form. Without mistakes, it has no message. */
export function invalid(Errors: Mistakes): ApiError {
  return new ApiError(400, JSON.stringify({ Errors }), null);
}

export const refusal = (Message: string, ...Path: string[]) => invalid([{ Path, Message }]);

export function mistakesOf(error: unknown): Mistakes {
  if (error instanceof ApiError && error.body.startsWith('{"Errors":')) return JSON.parse(error.body).Errors;
  return [{ Path: [], Message: `That failed: ${messageOf(error)}` }];
}
