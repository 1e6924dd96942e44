/**
 * Lets Node.js 20 import TypeScript, as later versions do by themselves:
 * `node --import ./test/strip-types.js FILE.ts`. Types are replaced with spaces, so lines and columns in
 * stack traces are those of the source.
 */
import { readFileSync } from 'node:fs';
import { register } from 'node:module';
import { isMainThread } from 'node:worker_threads';

// Node.js imports this file a second time, in the thread that runs the hook below.
if (isMainThread && !process.features.typescript) register(import.meta.url);

let stripper;

export function load(url, context, nextLoad) {
  const file = new URL(url);
  if (!file.pathname.endsWith('.ts')) return nextLoad(url, context);
  return withoutTypes(file, readFileSync(file, 'utf8'));
}

/** Returns the result of a `load` hook for the TypeScript `source`. The URL `file` is for error messages. */
export async function withoutTypes(file, source) {
  stripper ??= import('@swc/wasm-typescript');
  const { transformSync } = await stripper;
  try {
    const { code } = transformSync(source, { mode: 'strip-only' });
    return { format: 'module', source: code, shortCircuit: true };
  } catch (error) {
    // The library throws a plain object for a syntax error.
    throw error instanceof Error
      ? error
      : new SyntaxError(`${file.pathname}:${error.startLine}: ${error.message}`);
  }
}
