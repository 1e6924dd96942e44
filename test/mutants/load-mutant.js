/**
 * Applies a mutant while Node.js imports the sources: `node --import ./test/mutants/load-mutant.js FILE.ts`.
 * `mutantVariables` in `mutated-source.ts` returns the environment variables that it needs.
 */
import { registerHooks } from 'node:module';

const { env } = process;
const sources = new Map([
  [env.ROLLCALL_MUTANT_URL, env.ROLLCALL_MUTANT_SOURCE],
  [env.ROLLCALL_MUTANT_ALSO_URL, env.ROLLCALL_MUTANT_ALSO_SOURCE],
]);

registerHooks({
  load: (url, context, nextLoad) =>
    sources.has(url)
      ? { format: 'module-typescript', source: sources.get(url), shortCircuit: true }
      : nextLoad(url, context),
});
