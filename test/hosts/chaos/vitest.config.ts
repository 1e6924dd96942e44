/** The configuration of `npm run test:chaos`. The script `run` in this folder starts Vitest with it. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/hosts/chaos/chaos.hosts.ts'],
    // A run lasts as long as `--minutes` says. Each wait in it has a limit of its own, far above the usual
    // time.
    testTimeout: 0,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 600_000, interval: 1_000 } },
    reporters: ['verbose'],
    disableConsoleIntercept: true,
  },
});
