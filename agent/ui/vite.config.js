/** Builds the web page into `dist/agent/ui`, from where the agent serves it at `/ui`. */
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vite';

/**
 * Writes `bundled-packages.json` for the SBOM: the folders of the packages whose code is in the page, such as
 * `node_modules/preact`. Vite's option `build.license` would list `preact/hooks` as a package "preact-hooks",
 * which is not what the page contains.
 */
const listBundledPackages = {
  name: 'list-bundled-packages',
  generateBundle(_, bundle) {
    const modules = Object.values(bundle).flatMap((file) => file.moduleIds ?? []);
    const folders = modules.flatMap(
      (path) => path.match(/(node_modules\/(@[^/]+\/)?[^/]+\/)+/)?.[0].slice(0, -1) ?? [],
    );
    const source = JSON.stringify([...new Set(folders)].sort());
    this.emitFile({ type: 'asset', fileName: 'bundled-packages.json', source });
  },
};

/** The libraries that only some files of the page contain. */
const notices = {
  entities: 'entities, © Felix Böhm, BSD 2-Clause License',
  papaparse: 'Papa Parse, © 2015 Matthew Holt, MIT License',
  uplot: 'uPlot, © 2022 Leon Sorokin, MIT License',
};

export default defineConfig({
  root: fileURLToPath(new URL('.', import.meta.url)),
  // A proxy may serve the page below any path.
  base: './',
  logLevel: 'warn',
  plugins: [listBundledPackages],
  build: {
    outDir: fileURLToPath(new URL('../../dist/agent/ui', import.meta.url)),
    emptyOutDir: true,
    // The security policy of the page allows no data in its style sheet.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    rolldownOptions: {
      input: ['index.html', 'status.html'].map((file) => fileURLToPath(new URL(file, import.meta.url))),
      output: {
        // The minifier would remove a `banner`.
        postBanner: ({ moduleIds }) =>
          '/*! Contains Preact and @preact/signals, © 2015-present Jason Miller, MIT License */' +
          Object.entries(notices)
            .filter(([name]) => moduleIds.some((id) => id.includes(`/node_modules/${name}/`)))
            .map(([, notice]) => `/*! Contains ${notice} */`)
            .join(''),
      },
    },
  },
});
