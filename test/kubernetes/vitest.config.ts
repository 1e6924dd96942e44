/** The script `run` in this folder starts Vitest with this configuration. */
import { defineConfig } from 'vitest/config';
import hosts from '../hosts/vitest.config.ts';

export default defineConfig({
  test: {
    ...hosts.test,
    include: ['test/kubernetes/*.kubernetes.ts'],
    // The steps of a scenario build on each other.
    bail: 1,
    expect: { poll: { timeout: 240_000, interval: 1_000 } },
  },
});
