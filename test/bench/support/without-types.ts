import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { ownCheckout } from '../../launcher/service-flags.ts';

/**
 * Bundles a program into one JavaScript file, and returns its path. Use it for code that runs in a process whose
 * memory is measured: Node.js needs about 20 MiB to remove types.
 */
export function withoutTypes(source: URL): string {
  const path = fileURLToPath(source);
  // Inside the checkout, Node.js finds the packages that the program imports.
  const outfile = join(
    ownCheckout,
    '.rollcall/bench',
    basename(join(path, '..')),
    `${basename(path, '.ts')}.js`,
  );
  buildSync({
    entryPoints: [path],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
  });
  return outfile;
}
