/**
 * Applies a mutant while Node.js imports the sources: `node --import ./test/mutants/load-mutant.js FILE.ts`.
 * `mutantVariables` in `mutated-source.ts` returns the environment variables that it needs.
 */
import { register } from 'node:module';
import { isMainThread } from 'node:worker_threads';
import { withoutTypes } from '../strip-types.js';

// Node.js imports this file a second time, in the thread that runs the hook below.
if (isMainThread) register(import.meta.url);

export function load(url, context, nextLoad) {
  if (url === process.env.ROLLCALL_MUTANT_ALSO_URL)
    return withoutTypes(new URL(url), process.env.ROLLCALL_MUTANT_ALSO_SOURCE);
  if (url !== process.env.ROLLCALL_MUTANT_URL) return nextLoad(url, context);
  return withoutTypes(new URL(url), process.env.ROLLCALL_MUTANT_SOURCE);
}
