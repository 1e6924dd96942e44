/**
 * The step of `npm run build` and `npm pack` after the compiler: writes the program to `dist/agent` as a
 * bundle, because Node.js takes about a millisecond to load a module. Code behind `import()` goes into
 * chunks, so a command or an agent loads only what it uses. The agent has its own chunks, and so have `apply`
 * and `validate`, because the many other commands would split them into hundreds. The gossip thread and the
 * child process that reads the configuration have one file each, which `agent/program-files.ts` names.
 */
import { chmod, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { build } from 'esbuild';

/** The libraries that most commands or agents load. Other packages stay in node_modules. */
const bundledLibraries = [
  '@exodus/bytes',
  'commander',
  'compare-versions',
  'content-type',
  'croner',
  'encoding-sniffer',
  'entities',
  'escape-html',
  'execa',
  'fast-string-width',
  'fastest-levenshtein',
  'jsonc-parser',
  'lru-cache',
  'msgpackr',
  'negotiator',
  'pino',
  'ws',
  'yaml',
  'zod',
];
const { dependencies } = JSON.parse(await readFile('package.json', 'utf8'));

const options = {
  bundle: true,
  platform: 'node',
  format: 'esm',
  target: 'node26',
  // V8 keeps the source in memory. Names remain for stack traces.
  minifyWhitespace: true,
  minifySyntax: true,
  // `writeBundledPackages` writes the licenses.
  legalComments: 'none',
  // The file `main` of jsonc-parser cannot be bundled.
  mainFields: ['module', 'main'],
  // The build of yaml for Node.js reads an environment variable for each token, and prints the token if that is set.
  alias: { yaml: './node_modules/yaml/browser/index.js' },
  // The bundles contain the paths of libraries. In the build of the packages, node_modules is a link to a
  // path of that machine.
  preserveSymlinks: true,
  lineLimit: 120,
  external: Object.keys(dependencies).filter((name) => !bundledLibraries.includes(name)),
  // Libraries in CommonJS call `require`, which an ES module lacks.
  banner: {
    js: "const require=(name)=>process.getBuiltinModule('module').createRequire(import.meta.url)(name);",
  },
  outdir: 'dist/agent',
  metafile: true,
};

const inChunks = { ...options, splitting: true, chunkNames: 'chunks/[name]-[hash]' };

/** Leaves the files out of a bundle that are imported with a matching path. */
const withoutImports = (pattern) => ({
  name: 'without-imports',
  setup: (build) =>
    build.onResolve({ filter: /^\./ }, ({ path }) =>
      pattern.test(path) ? { path: path.replace(/ts$/, 'js'), external: true } : undefined,
    ),
});

/**
 * esbuild makes a chunk for each set of `import()` targets that share some code, which gave an agent 200 files.
 * It does not know that an agent has loaded these modules, in this order, before any other target. So each
 * target is made to import those before it.
 */
const loadOrder = ['cli/agent-main', 'cli/program', 'cli/commands/agent', 'run/daemon/run-agent'];
const fewChunks = {
  name: 'few-chunks',
  setup(build) {
    build.onResolve({ filter: /^\..*\.ts$/ }, ({ kind, path, resolveDir }) => {
      if (kind === 'dynamic-import')
        return { path: relative('agent', join(resolveDir, path)), namespace: 'lazy' };
    });
    build.onLoad({ filter: /./, namespace: 'lazy' }, ({ path }) => {
      const imports = loadOrder.map((name) => `import './${name}.ts';`).join('');
      const before = imports.split(`import './${path}';`)[0];
      return { contents: `${before}export * from './${path}';`, resolveDir: 'agent' };
    });
  },
};

for (const folder of ['chunks', 'programs'])
  await rm(`dist/agent/${folder}`, { recursive: true, force: true });
const bundles = await Promise.all([
  build({
    ...inChunks,
    entryPoints: {
      'cli/main': 'agent/cli/main.ts',
      'programs/repair-attempt': 'agent/cli/repair/attempt-main.ts',
      'programs/self-setup': 'agent/cli/self-setup/child-main.ts',
    },
    plugins: [withoutImports(/^\.\/(agent|files)-main\.ts$/)],
  }),
  build({
    ...inChunks,
    entryPoints: { 'cli/agent-main': 'agent/cli/agent-main.ts' },
    plugins: [withoutImports(/^\.\/commands\/(?!agent\.ts)/), fewChunks],
  }),
  build({
    ...inChunks,
    entryPoints: { 'cli/files-main': 'agent/cli/files-main.ts' },
    plugins: [withoutImports(/^\.\/commands\/(?!(apply|validate)\.ts)|\/run-agent\.ts$/)],
  }),
  // As CommonJS, these programs need neither the time nor the memory for a loader of ES modules.
  build({
    ...options,
    entryPoints: {
      'programs/config-loader': 'agent/config/child-main.ts',
      'programs/gossip-worker': 'agent/gossip/runtime/gossip-worker.ts',
    },
    format: 'cjs',
    outExtension: { '.js': '.cjs' },
    banner: { js: "'use strict';" },
    define: { 'import.meta.url': '__filename' },
  }),
]);
const outputs = bundles.flatMap(({ metafile }) => Object.values(metafile.outputs));
// With these 400 KB, each command that reads a definition would start much later.
if (outputs.some(({ inputs }) => inputs['node_modules/zod/v4/locales/de.js']?.bytesInOutput > 0))
  throw new Error("a bundle has all languages of zod: import from 'zod/v4/core' instead of using `z.core`");
// esbuild keeps the mode of the file that the compiler has written.
await chmod('dist/agent/cli/main.js', 0o755);
await import('../api/http/openapi/write-document.ts');
await writeBundledPackages(bundles.flatMap(({ metafile }) => Object.keys(metafile.inputs)));

/**
 * Writes the list of the bundled packages for the SBOM, and their licenses, which must accompany each copy of
 * their code.
 */
async function writeBundledPackages(sourceFiles) {
  const folderOf = (path) => /(node_modules\/(@[^/]+\/)?[^/]+\/)+/.exec(path)?.[0].slice(0, -1) ?? [];
  const folders = [...new Set(sourceFiles.flatMap(folderOf))].sort();
  const licenses = folders.map(async (folder) => {
    const file = (await readdir(folder)).sort().find((name) => /^licen[cs]e/i.test(name));
    if (file === undefined) throw new Error(`${folder} has no license file, so it cannot be bundled`);
    return `${folder.split('node_modules/').at(-1)}\n\n${await readFile(`${folder}/${file}`, 'utf8')}`;
  });
  await writeFile('dist/agent/programs/bundled-packages.json', JSON.stringify(folders));
  await writeFile('dist/agent/programs/LICENSES.txt', (await Promise.all(licenses)).join('\n\n'));
}
