import { expect, test } from 'vitest';
import { formatTestRun, type TestRun, testCheck } from '../../../agent/cli/test-check.ts';
import type { ResultStatus } from '../../../checks/status-machine.ts';
import type { CheckTypes, RunContext } from '../../../checks/types/check-type.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { type CheckDefinition, parseCheckDefinition } from '../../../proto/schema/definitions.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

function define(more: object = {}): CheckDefinition {
  const parsed = parseCheckDefinition({ id: 'web', name: 'web', tcp: 'h:1', interval: '10s', ...more });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.definition;
}

/** A check type that returns these results, one per run, each after 12 ms. */
function host(...results: ResultStatus[]) {
  let nowMs = 0;
  const contexts: RunContext[] = [];
  const clock: Clock = { nowMs: () => nowMs, wallMs: () => 0, after: () => ({ cancel() {} }) };
  const kinds: CheckTypes = {
    classOf: () => 'network',
    load: async () => ({
      run: async (_spec, context) => {
        contexts.push(context);
        nowMs += 12;
        return { status: results.shift()!, output: 'line 1\nline 2\n', details: { exitCode: 3 } };
      },
    }),
  };
  return { clock, kinds, contexts, outputBytesMax: 4_096 };
}

async function all(definition: CheckDefinition, ...results: ResultStatus[]): Promise<TestRun[]> {
  const runs: TestRun[] = [];
  for await (const run of testCheck(definition, results.length, host(...results))) runs.push(run);
  return runs;
}

test('the first result sets the status, later ones only when they reach their threshold', async () => {
  const definition = define({ failures_before_critical: 2, success_before_passing: 2 });
  const runs = await all(definition, 'passing', 'critical', 'critical', 'passing', 'passing');
  expect(runs.map(({ from, to }) => `${from} ${to}`)).toEqual([
    'pending passing',
    'passing passing',
    'passing critical',
    'critical critical',
    'critical passing',
  ]);
  expect(formatTestRun(runs[1]!, definition)).toBe(
    [
      'Run 2: critical after 12 ms',
      '  | line 1',
      '  | line 2',
      '  exitCode: 3',
      '  The status stays passing (1 of 2 bad results in a row). No event.',
      '',
    ].join('\n'),
  );
  expect(formatTestRun(runs[3]!, definition)).toContain('stays critical (1 of 2 good results in a row).');
  expect(formatTestRun(runs[4]!, definition)).toContain(
    'The status changes from critical to passing. Event: check.changed web.',
  );
});

test('a test run has the timeout and output limit of the definition', async () => {
  const testHost = host('passing');
  for await (const _ of testCheck(define({ timeout: '3s', output_max_size: 100 }), 1, testHost));
  expect(testHost.contexts).toMatchObject([{ checkId: 'web', timeoutMs: 3_000, outputBytesMax: 100 }]);
});

test('a workload that still has time is marked, and its lines stay apart', () => {
  const item = {
    name: 'api',
    status: 'passing',
    output: 'No pod works\nSee: logs',
    isInconclusive: true,
  } as const;
  const result = { status: 'passing', output: '', items: [item] } as const;
  const run = {
    run: 1,
    result,
    durationMs: 1,
    values: [],
    from: 'passing',
    to: 'passing',
    successes: 1,
    failures: 0,
  } as const;
  const ofCluster = define({ tcp: undefined, kubernetes: '*' });
  expect(formatTestRun(run, ofCluster)).toContain(
    '  passing   api: (not yet a problem) No pod works\n            See: logs\n',
  );
});

test("the failed run of a target's check is repeated, as in an agent", async () => {
  const definition = { ...define(), repeatAfterMs: 3_000 };
  const clock = new VirtualClock();
  const running = testCheck(definition, 1, { ...host('critical', 'passing'), clock }).next();
  await clock.settleFor(3_000);
  expect(formatTestRun((await running).value, definition)).toMatch(
    /^Run 1: passing.*The first attempt failed, and was repeated: line 1\n.*from pending to passing/s,
  );
});
