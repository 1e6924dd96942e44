/** The configuration of `npm run test:hosts`. The script `run` in this folder starts Vitest with it. */
import { defineConfig } from 'vitest/config';

const report = process.env.ROLLCALL_TEST_REPORT;

export default defineConfig({
  test: {
    include: ['test/hosts/scenarios/*.hosts.ts'],
    // A scenario spends about half of its time waiting, so three of them share even a small machine well.
    maxWorkers: 3,
    // These limits only end what hangs. They are far above the usual times, so that a busy machine does not
    // fail a step.
    testTimeout: 600_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 120_000, interval: 500 } },
    reporters: report ? ['verbose', ['json', { outputFile: report }]] : ['verbose'],
    disableConsoleIntercept: true,
  },
});
