/** For `npm run formats` and `npm run fixtures`, which use the harnesses of the tests. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    globalSetup: ['test/global-setup.ts'],
    include: ['test/formats/*.write.ts'],
    testTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
  },
});
