/**
 * Resolves the imports among our own files before Vitest sees them. Vitest would send a message to its main
 * process for each of these thousands of imports, which only its watch mode needs.
 */
import module from 'node:module';
import { isMainThread } from 'node:worker_threads';

// Node.js 20 imports this file a second time, in the thread that runs the hook below.
if (isMainThread) {
  if (module.registerHooks) module.registerHooks({ resolve });
  else module.register(import.meta.url);
  // Vitest turns them on, but removing the types keeps all lines and columns.
  process.setSourceMapsEnabled(false);
}

export function resolve(specifier, context, nextResolve) {
  if (!/^\.\.?\/.*\.ts$/.test(specifier)) return nextResolve(specifier, context);
  return { url: new URL(specifier, context.parentURL).href, shortCircuit: true };
}
