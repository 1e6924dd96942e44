/**
 * The step of `npm run build` and `npm pack` after the compiler: writes the three programs to `dist` as bundles.
 * Node.js takes about a millisecond to load an ES module, and an agent has hundreds.
 * Packages stay in node_modules, and modules behind `import()` still load on first use.
 *
 * Bundled code runs in another folder below `dist/agent` than its source. Paths from `import.meta.url` must therefore begin with `../`.
 */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';

const options = {
  bundle: true,
  platform: 'node',
  format: 'esm',
  target: 'node20.19',
  packages: 'external',
  // V8 keeps the source in memory, with two bytes per character if one comment is not ASCII. Names remain for stack traces.
  minifyWhitespace: true,
  lineLimit: 120,
  outbase: '.',
  outdir: 'dist',
};

await rm('dist/agent/chunks', { recursive: true, force: true });
await build({
  ...options,
  entryPoints: ['agent/cli/main.ts'],
  splitting: true,
  chunkNames: 'agent/chunks/[name]-[hash]',
});
await addLauncher('dist/agent/cli/main.js');
await build({
  ...options,
  entryPoints: ['agent/config/child-main.ts', 'agent/gossip-runtime/gossip-worker.ts'],
});
await writeOpenApiDocument();

/** Runs the step as a temporary bundle, because Node.js 20 cannot run TypeScript and `npm pack` compiles no modules. */
async function writeOpenApiDocument() {
  const program = 'dist/agent/chunks/write-document.js';
  await build({
    ...options,
    entryPoints: ['agent/http/openapi/write-document.ts'],
    outdir: undefined,
    outfile: program,
  });
  await import(pathToFileURL(program));
  await rm(program);
}

/**
 * The command `rollcall` of the npm package is this JavaScript file itself. Like the launcher script of the other
 * packages, it must record the caller's state for `rollcall lock` before Node.js starts. So it begins with a line that
 * is a shell script for /bin/sh, and a string with a comment for Node.js.
 */
async function addLauncher(file) {
  const [recordCaller] = /^.*export ROLLCALL_CALLER=.*$/m.exec(
    await readFile('agent/package/rollcall', 'utf8'),
  );
  const program = (await readFile(file, 'utf8')).replace(/^#!.*\n/, '');
  await writeFile(file, `#!/bin/sh\n':' //; ${recordCaller}; exec node "$0" "$@"\n;${program}`);
}
