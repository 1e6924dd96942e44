/** The esbuild plugins with which `bundle.js` makes a program load less at its start. */
import { readFile } from 'node:fs/promises';
import { builtinModules } from 'node:module';
import { relative, resolve } from 'node:path';

/** Leaves all packages in node_modules, except those with these names and their dependencies. */
export function bundleOnly(names) {
  return {
    name: 'bundle-only',
    setup(build) {
      build.onResolve({ filter: /^[^./]/ }, ({ path, importer, kind }) => {
        if (kind === 'entry-point') return undefined;
        const isBundled = names.some((name) => `${path}/`.startsWith(`${name}/`));
        return isBundled || importer.includes('/node_modules/') ? undefined : { external: true };
      });
    },
  };
}

/**
 * Replaces imports of the modules of Node.js by `process.getBuiltinModule`. An `import` reads all exports of a module, and many of
 * them are getters that load further modules. Also, esbuild keeps an `import` whose names are not used, but drops these calls.
 */
export const builtinsOnDemand = {
  name: 'builtins-on-demand',
  setup(build) {
    const filter = new RegExp(`^(node:.*|${builtinModules.join('|')})$`);
    build.onResolve({ filter }, ({ path, importer, kind }) => ({
      namespace: 'builtin',
      path: path.replace(/^node:/, ''),
      // Each importer gets its own copy, so that a chunk loads only the modules that its own code uses.
      suffix: `?${kind}:${relative('.', importer)}`,
      sideEffects: false,
      pluginData: importer,
    }));
    build.onLoad({ filter: /./, namespace: 'builtin' }, async ({ path, suffix, pluginData: importer }) => {
      const load = `/* @__PURE__ */ process.getBuiltinModule('node:${path}')`;
      if (suffix.startsWith('?require-call:')) return { contents: `module.exports = ${load};` };
      const source = await readFile(importer, 'utf8');
      // Leaving out the names that the importer cannot mean only makes the build faster.
      const named = Object.keys(process.getBuiltinModule(`node:${path}`))
        .filter((name) => source.includes(name) || source.includes('import *'))
        .map((name) => `export const ${name} = /* @__PURE__ */ Reflect.get(${load}, '${name}');`);
      return { contents: [`export default ${load};`, ...named].join('\n') };
    });
  },
};

/**
 * Makes the entry point `agent/cli/main.ts?NAME` a program with only the command in `commands/NAME.ts`. Such a program fails if it
 * is started for another command. esbuild treats each suffix as a separate copy of the file.
 */
export const oneCommand = {
  name: 'one-command',
  setup(build) {
    build.onLoad({ filter: /agent\/cli\/(main|program)\.ts$/ }, async ({ path, suffix }) => ({
      contents: await readFile(path),
      loader: 'ts',
      pluginData: suffix,
    }));
    build.onResolve(
      { filter: /^\.\/(program\.ts|commands\/)/ },
      ({ path, pluginData: suffix, resolveDir }) => {
        if (!suffix || path === `./commands/${suffix.slice(1)}.ts`) return undefined;
        return path === './program.ts' ? { path: resolve(resolveDir, path), suffix } : { external: true };
      },
    );
  },
};

/**
 * Keeps `files` and all that they import in one chunk. esbuild makes a chunk for each set of `import()` targets that share code,
 * which would cut these files into hundreds of chunks. So each target gets a wrapper that imports all of them.
 * The target `early` is loaded before `files`, and gets no wrapper.
 */
export function keepTogether(files, early) {
  return {
    name: 'keep-together',
    setup(build) {
      build.onResolve({ filter: /^\..*\.ts$/ }, ({ path, kind, resolveDir }) => {
        const target = relative('.', resolve(resolveDir, path));
        return kind === 'dynamic-import' && target !== early
          ? { namespace: 'wrapper', path: target }
          : undefined;
      });
      build.onLoad({ filter: /./, namespace: 'wrapper' }, ({ path }) => {
        const imports = files.map((file) => `import './${file}';`);
        return { contents: [...imports, `export * from './${path}';`].join('\n'), resolveDir: '.' };
      });
    },
  };
}
