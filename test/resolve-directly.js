/**
 * Resolves the imports among our own files before Vitest sees them. Vitest would send a message to its main
 * process for each of these thousands of imports, which only its watch mode needs.
 */
import { registerHooks } from 'node:module';

registerHooks({
  resolve(specifier, context, nextResolve) {
    if (!/^\.\.?\/.*\.ts$/.test(specifier)) return nextResolve(specifier, context);
    return { url: new URL(specifier, context.parentURL).href, shortCircuit: true };
  },
});
// Vitest turns them on, but removing the types keeps all lines and columns.
process.setSourceMapsEnabled(false);
