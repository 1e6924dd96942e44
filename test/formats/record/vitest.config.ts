/** For `npm run fixtures`: runs the tests of the state machine, and records entries that they apply. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/server/{state,leader/applied}/**/*.test.ts'],
    exclude: ['**/*.{slow,release}.test.ts', 'test/server/state/upgrade/**'],
    globalSetup: ['test/global-setup.ts', 'test/formats/record/write-entries.ts'],
    setupFiles: ['test/setup.ts', 'test/formats/record/collect-entries.ts'],
    isolate: false,
    experimental: { viteModuleRunner: false, nodeLoader: false },
    testTimeout: 300_000,
  },
});
