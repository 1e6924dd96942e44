/**
 * The step of `npm run build` and `npm pack` after the compiler: writes the programs to `dist` as bundles.
 * Node.js takes about a millisecond to load an ES module, and an agent has hundreds. `dist/agent/cli/main.cjs` therefore loads one of
 * these builds of `agent/cli/main.ts` from `dist/agent/programs`:
 *
 * - A small command has one file with all of its code. It is CommonJS, because the loader of ES modules is itself slow to start.
 * - `agent` has one chunk with the code that every agent needs. Modules behind `import()` still load on first use.
 * - `others` has all commands, in chunks. It runs the large commands, the help and the completion.
 *
 * Bundled code runs in another folder below `dist/agent` than its source. Paths from `import.meta.url` must therefore begin with `../`.
 */
import { chmod, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { builtinsOnDemand, bundleOnly, keepTogether, oneCommand } from './bundle-plugins.js';

/** The libraries that commands and agents load at each start, ws and execa in chunks of their own. Other packages stay in node_modules. */
const startLibraries = [
  'commander',
  'fastest-levenshtein',
  'lru-cache',
  'pino',
  'msgpackr',
  'croner',
  'ws',
  'execa',
];
/** The libraries that read the configuration, in almost 200 files. An agent loads them from node_modules, and only if it needs them. */
const configLibraries = ['zod', 'yaml', 'jsonc-parser'];
/** The most source code that a command with a file of its own can reach. Above it, the copies would make the package large. */
const smallCommandBytesMax = 500_000;
/** The commands that `fill-cache.js` runs. Other commands would prepare a cache that most users cannot store. */
const cachedCommands = ['agent', 'members', 'problems', 'checks'];

const options = {
  bundle: true,
  platform: 'node',
  format: 'esm',
  target: 'node20.19',
  // V8 keeps the source in memory. Names remain for stack traces.
  minifyWhitespace: true,
  // `writeBundledPackages` writes the licenses.
  legalComments: 'none',
  // The file `main` of jsonc-parser cannot be bundled.
  mainFields: ['module', 'main'],
  // The bundles contain the paths of libraries. In the build of the packages, node_modules is a link to a path of that machine.
  preserveSymlinks: true,
  lineLimit: 120,
  outbase: '.',
  outdir: 'dist',
};
const inChunks = { splitting: true, chunkNames: 'agent/chunks/[name]-[hash]' };
const asCommonJs = {
  format: 'cjs',
  outExtension: { '.js': '.cjs' },
  banner: { js: "'use strict';" },
  logOverride: { 'empty-import-meta': 'error' },
};
const program = 'agent/cli/program.ts';
/** The folders of the packages whose code is in a bundle, such as `node_modules/commander`. */
const bundledFolders = new Set();

for (const folder of ['chunks', 'programs', 'compile-cache'])
  await rm(`dist/agent/${folder}`, { recursive: true, force: true });
const allLibraries = [...startLibraries, ...configLibraries];
const agentCommand = 'agent/cli/commands/agent.ts';
const agentFiles = [`${program}?agent`, agentCommand, 'agent/daemon/run-agent.ts'];
const [sources] = await Promise.all([
  bundle(
    [{ in: 'agent/cli/main.ts', out: 'agent/programs/others' }],
    allLibraries,
    [keepTogether([program, 'agent/cli/common-options.ts'])],
    inChunks,
  ),
  bundle(
    [programOf('agent')],
    startLibraries,
    [oneCommand, keepTogether(agentFiles, agentCommand)],
    inChunks,
  ),
  bundle(['agent/config/child-main.ts'], allLibraries),
  bundle(['agent/gossip-runtime/gossip-worker.ts'], allLibraries, [], {
    ...asCommonJs,
    define: { 'import.meta.url': 'importMetaUrl' },
    banner: { js: "'use strict';const importMetaUrl=require('node:url').pathToFileURL(__filename).href;" },
  }),
  writeOpenApiDocument(),
]);
const smallCommands = findSmallCommands(sources);
await bundle(smallCommands.map(programOf), startLibraries, [oneCommand], asCommonJs);
await writeMain(smallCommands);
await writeBundledPackages();

function programOf(name) {
  return { in: `./agent/cli/main.ts?${name}`, out: `agent/programs/${name}` };
}

/** Writes programs with the code of `libraries` in them. Returns esbuild's description of the source files, by their paths. */
async function bundle(entryPoints, libraries, plugins = [], more = {}) {
  const { metafile, outputFiles } = await build({
    ...options,
    ...more,
    metafile: true,
    write: false,
    entryPoints,
    plugins: [builtinsOnDemand, bundleOnly(libraries), ...plugins],
  });
  for (const { path, text } of outputFiles) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, inAscii(text));
  }
  for (const path of Object.keys(metafile.inputs)) {
    const folder = /(node_modules\/(@[^/]+\/)?[^/]+\/)+/.exec(path)?.[0];
    if (folder !== undefined) bundledFolders.add(folder.slice(0, -1));
  }
  return metafile.inputs;
}

/** Escapes what esbuild leaves in regular expressions. V8 keeps a file with two bytes per character if one of them needs that. */
function inAscii(code) {
  return code.replace(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/**
 * Returns the names of the commands that reach little code, and need no package from node_modules at their start, since CommonJS
 * would load another build of it. The name of such a command is that of its file.
 */
function findSmallCommands(sources) {
  const files = sources[program].imports.flatMap(({ path }) => /agent\/cli\/commands\/.*/.exec(path) ?? []);
  const isSmall = (file) => {
    const reached = new Set([file]);
    for (const each of reached) {
      for (const { path, kind, external } of sources[each].imports) {
        // esbuild also lists the unused imports of source files as external.
        if (external && kind === 'import-statement' && /^(?!\.|node:)/.test(path)) return false;
        if (!external && !path.startsWith('builtin:')) reached.add(path.replace(/^wrapper:/, ''));
      }
    }
    return [...reached].reduce((sum, each) => sum + sources[each].bytes, 0) <= smallCommandBytesMax;
  };
  return files.filter(isSmall).map((file) => basename(file, '.ts'));
}

/** Runs the step as a temporary bundle, because Node.js 20 cannot run TypeScript and `npm pack` compiles no modules. */
async function writeOpenApiDocument() {
  const file = 'dist/agent/programs/write-document.js';
  await build({
    ...options,
    entryPoints: ['agent/http/openapi/write-document.ts'],
    outdir: undefined,
    outfile: file,
    packages: 'external',
  });
  await import(pathToFileURL(file));
  await rm(file);
}

/**
 * Writes `main.cjs`, which loads the program for the command. `main.js` does the same for systemd units, which name that file.
 *
 * The command `rollcall` of the npm package is `main.cjs` itself. Like the launcher script of the other
 * packages, it must record the caller's state for `rollcall lock` before Node.js starts. So it begins with a line that
 * is a shell script for /bin/sh, and a string with a comment for Node.js.
 */
async function writeMain(smallCommands) {
  const [recordCaller] = /^.*export ROLLCALL_CALLER=.*$/m.exec(
    await readFile('agent/package/rollcall', 'utf8'),
  );
  const launcher = `#!/bin/sh\n':' //; ${recordCaller}; exec node "$0" "$@"\n;`;
  const {
    outputFiles: [cacheModule],
  } = await build({
    ...options,
    entryPoints: ['agent/host/compile-cache.ts'],
    format: 'iife',
    globalName: 'compileCache',
    write: false,
    plugins: [builtinsOnDemand],
  });
  const files = {
    'main.cjs': [
      `${cacheModule.text}const name = process.argv[2];`,
      `if (${JSON.stringify(cachedCommands)}.includes(name)) compileCache.useCompileCache(__dirname + '/..');`,
      `if (${JSON.stringify(smallCommands)}.includes(name)) require('../programs/' + name + '.cjs');`,
      "else import(name === 'agent' ? '../programs/agent.js' : '../programs/others.js');",
    ],
    'main.js': ["process.getBuiltinModule('node:module').createRequire(import.meta.url)('./main.cjs');"],
  };
  await mkdir('dist/agent/cli', { recursive: true });
  for (const [name, lines] of Object.entries(files)) {
    await writeFile(`dist/agent/cli/${name}`, `${launcher}${lines.join('\n')}\n`);
    await chmod(`dist/agent/cli/${name}`, 0o755);
  }
}

/** Writes the list of the bundled packages for the SBOM, and their licenses, which must accompany each copy of their code. */
async function writeBundledPackages() {
  const folders = [...bundledFolders].sort();
  const licenses = folders.map(async (folder) => {
    const file = (await readdir(folder)).sort().find((name) => /^licen[cs]e/i.test(name));
    if (file === undefined) throw new Error(`${folder} has no license file, so it cannot be bundled`);
    return `${folder.split('node_modules/').at(-1)}\n\n${await readFile(`${folder}/${file}`, 'utf8')}`;
  });
  await writeFile('dist/agent/programs/bundled-packages.json', JSON.stringify(folders));
  await writeFile('dist/agent/programs/LICENSES.txt', (await Promise.all(licenses)).join('\n\n'));
}
