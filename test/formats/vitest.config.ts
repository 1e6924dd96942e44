/**
 * For `npm run formats` and `npm run fixtures`. They run in Vitest, because Node.js 20 cannot run TypeScript
 * itself.
 */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    globalSetup: ['test/global-setup.js'],
    include: ['test/formats/*.write.ts'],
    testTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
  },
});
