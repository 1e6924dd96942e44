import { expect, test } from 'vitest';
import { filesMax, selectTests } from './select-tests.ts';

type TestFile = readonly [path: string, project: string, imported: string];

function select(changed: string, tests: readonly TestFile[]) {
  const imports = new Map([
    ['server/server.ts', ['server/raft/core/log.ts']],
    ['agent/run/agent.ts', ['server/server.ts']],
    ...tests.map(([path, , imported]): [string, string[]] => [path, [imported]]),
  ]);
  return selectTests([changed], imports, new Map(tests.map(([path, project]) => [path, project])));
}

const tests: readonly TestFile[] = [
  ['test/agent/start.test.ts', 'quick', 'agent/run/agent.ts'],
  ['test/checks/runner.test.ts', 'quick', 'checks/runner.ts'],
  ['test/e2e/cluster.test.ts', 'e2e', 'server/raft/core/log.ts'],
  ['test/server/raft/core/log.slow.test.ts', 'slow', 'server/raft/core/log.ts'],
  ['test/sim/seeds.slow.test.ts', 'slow', 'server/server.ts'],
];

test('a change selects its own slow test and the quick tests that import it, and names the other affected tests', () => {
  expect(select('server/raft/core/log.ts', tests)).toEqual({
    selected: ['test/server/raft/core/log.slow.test.ts', 'test/agent/start.test.ts'],
    leftOut: ['test/e2e/cluster.test.ts', 'test/sim/seeds.slow.test.ts'],
  });
});

test('a changed test with real processes is selected', () => {
  expect(select('test/e2e/cluster.test.ts', tests).selected).toEqual(['test/e2e/cluster.test.ts']);
});

test('a file that nothing imports selects the tests of its folder', () => {
  expect(select('checks/init.sh', tests).selected).toEqual(['test/checks/runner.test.ts']);
});

test('of too many affected tests, the most distant are left out, but none that imports the change itself', () => {
  const importing = (path: string, count: number) =>
    Array.from({ length: count }, (_, n): TestFile => [`test/server/${n}.test.ts`, 'quick', path]);
  for (const nearer of [
    importing('server/server.ts', filesMax),
    importing('server/raft/core/log.ts', filesMax + 1),
  ])
    expect(select('server/raft/core/log.ts', [tests[0]!, ...nearer]).leftOut).toEqual([
      'test/agent/start.test.ts',
    ]);
});
