/** Builds the web page into `dist/agent/ui`, from where the agent serves it at `/ui`. */
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vite';

export default defineConfig({
  root: fileURLToPath(new URL('.', import.meta.url)),
  // A proxy may serve the page below any path.
  base: './',
  logLevel: 'warn',
  esbuild: { jsx: 'automatic', jsxImportSource: 'preact' },
  build: {
    outDir: fileURLToPath(new URL('../../dist/agent/ui', import.meta.url)),
    emptyOutDir: true,
    // The security policy of the page allows no data in its style sheet.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    rollupOptions: {
      input: ['index.html', 'status.html'].map((file) => fileURLToPath(new URL(file, import.meta.url))),
      output: {
        banner: '/*! Contains Preact and @preact/signals, © 2015-present Jason Miller, MIT License */',
      },
    },
  },
});
