/**
 * The folder or suffix of a test file decides its project, and so the command that runs it. See "Tests" in
 * CONTRIBUTING.md.
 */
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { workersMax } from './test/ports.ts';

/** Most tests in these folders start agents or programs, so together they take too long for `npm test`. */
const slow = [
  'test/**/*.slow.test.ts',
  'test/{agent/api,server/api,checks/host}/**/*.test.ts',
  'test/agent/cli/*.test.ts',
  'test/agent/cli/!(discover)/**/*.test.ts',
];
const simulations = 'test/sim/**/*.slow.test.ts';
const realProcesses = 'test/{e2e,interop,torture}/**/*.test.ts';
/** It builds rollcall, so it has its own project, with more time. */
const npmGit = 'test/e2e/first-steps/npm-git.test.ts';
const release = 'test/**/*.release.test.ts';

/** Files of one worker share its modules: loading them for each file took more than half of the time. */
const inSharedWorkers = { isolate: false, setupFiles: ['test/setup.ts'] };

const workers = (perCore: number) => Math.min(perCore * availableParallelism(), workersMax);

/**
 * Starts the simulations and the failovers of other programs first. They take longest, although their files
 * are short, and would otherwise leave a core idle at the end.
 */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) =>
      Number(!/\/test\/(sim|mutants|interop\/failover)\//.test(moduleId));
    return (await super.sort(files)).sort(
      (a, b) => a.project.name.localeCompare(b.project.name) || rank(a) - rank(b),
    );
  }
}

/** The file for the machine-readable report that CI asks for. */
const report = process.env.ROLLCALL_TEST_REPORT;

export default defineConfig({
  test: {
    globalSetup: ['test/global-setup.ts'],
    // Node.js imports the sources itself. Through Vite, loading takes several times as long, and simulations
    // run up to half as fast.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    maxWorkers: workers(1),
    sequence: { sequencer: LongestFirst },
    // Real processes take their time on a busy machine; what hangs is found all the same.
    testTimeout: 300_000,
    hookTimeout: 240_000,
    expect: { poll: { timeout: 60_000 } },
    reporters: report ? ['default', ['json', { outputFile: report }]] : ['default'],
    projects: [
      {
        extends: true,
        test: {
          name: 'quick',
          include: ['test/**/*.test.ts'],
          exclude: [...slow, realProcesses, release],
          execArgv: ['--max-semi-space-size=64'],
          ...inSharedWorkers,
        },
      },
      {
        extends: true,
        test: {
          name: 'slow',
          include: slow,
          exclude: [realProcesses, simulations, release],
          ...inSharedWorkers,
        },
      },
      { extends: true, test: { name: 'simulations', include: [simulations], ...inSharedWorkers } },
      { extends: true, test: { name: 'npm-git', include: [npmGit], testTimeout: 600_000 } },
      {
        extends: true,
        test: {
          name: 'e2e',
          include: [realProcesses],
          exclude: [npmGit, release],
          setupFiles: ['test/save-compile-cache.ts'],
          // These tests wait about half of the time. Vitest runs a project with its own number of workers
          // only as a separate group.
          maxWorkers: workers(2),
          sequence: { groupOrder: 1 },
          expect: { poll: { interval: 200 } },
        },
      },
      {
        extends: true,
        test: {
          name: 'release',
          include: [release],
          env: { ROLLCALL_REQUIRE_PEERS: '1' },
          sequence: { groupOrder: 2 },
          testTimeout: 400_000,
          hookTimeout: 400_000,
        },
      },
    ],
  },
});
