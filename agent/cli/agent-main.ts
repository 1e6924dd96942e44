/** `rollcall agent` has its own bundle, which starts here; see `agent/package/bundle.js`. */
import { startLoaderEarly } from '../config/load-in-child.ts';
import { processIo } from './terminal.ts';

export async function main(argv: readonly string[]): Promise<number> {
  const endUnusedLoader = startLoaderEarly();
  const { run } = await import('./program.ts');
  return run(argv, processIo()).finally(endUnusedLoader);
}
