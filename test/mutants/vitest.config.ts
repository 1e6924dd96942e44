/**
 * Runs tests with the mutant that `failed-test.ts` passes. Processes that a test starts from `dist` do not
 * have it.
 */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  root: process.cwd(),
  test: {
    include: ['test/**/*.test.ts'],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    execArgv: ['--import', new URL('load-mutant.js', import.meta.url).href],
    globalSetup: ['test/global-setup.ts'],
    setupFiles: ['test/setup.ts'],
    reporters: [['json', { stdout: true }]],
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
});
