import { ExpectedError } from '../errors.ts';

/** Throws BAD_REQUEST unless the id is one word, because it appears in commands that people are told to run. */
export function requireSilenceId(id: string): void {
  if (!/^\w[\w-]*$/.test(id))
    throw new ExpectedError('BAD_REQUEST', 'Invalid id: it may have only letters, digits, _ and -');
}
