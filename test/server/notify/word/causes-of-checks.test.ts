/** Titles and further findings follow the cause that an agent has given, and the output only if there is none. */
import { describe, expect, test } from 'vitest';
import type { OwnCheck } from '../../../../proto/schema/catalog.ts';
import type { CheckCause } from '../../../../proto/schema/check-cause.ts';
import { Scenario } from '../scenario.ts';

const minutes = 60;
const refused = 'dial tcp 10.0.0.1:80: connect: connection refused';

function titleOf(result: Pick<OwnCheck, 'output' | 'resultCause'>): string | undefined {
  const run = new Scenario();
  run.record({ kind: 'check.status', check: 'disk', status: 'critical', cause: 'check', ...result });
  run.seconds(5 * minutes);
  return run.titles()[0]?.replace(/^ops .*?disk on web /, '');
}

describe.each<[CheckCause['kind'], string, string]>([
  ['connection-failed', refused, 'is down'],
  ['wrong-answer', 'HTTP GET http://shop/: 502 Bad Gateway Output: ', 'is down'],
  ['poor-answer', 'the response took 900 ms\nHTTP GET http://shop/: 200 OK Output: ', 'is critical'],
  ['not-listening', 'Nothing listens at TCP port 80', 'is down'],
  ['unit-failed', 'Unit a.service: failed (failed), result: timeout', 'has failed'],
  ['unit-problem', 'Unit a.service: inactive (dead)', 'is critical'],
])('%s', (kind, output, phrase) => {
  test('decides the title, whatever the output says', () => {
    expect(titleOf({ output: 'Reworded', resultCause: { kind } })).toBe(`${phrase}: Reworded`);
  });

  test('is read from the output of an older agent', () => {
    expect(titleOf({ output })).toBe(titleOf({ output, resultCause: { kind } }));
  });

  test('is not read from the output of a script', () => {
    expect(titleOf({ output, resultCause: { kind: 'other' } })).toMatch(/^is critical: /);
  });
});

test('an output without a cause does not keep the cause of the output before it', () => {
  const run = new Scenario();
  const failure = { check: 'disk', status: 'critical' } as const;
  run.record({
    kind: 'check.status',
    ...failure,
    cause: 'check',
    output: refused,
    resultCause: { kind: 'no-answer' },
  });
  run.record({ kind: 'check.output', ...failure, output: 'full' });
  run.seconds(5 * minutes);
  expect(run.titles()).toEqual([expect.stringMatching(/is critical: full$/)]);
});

type Warning = readonly [output: string, findings?: readonly string[]];

test.each<[string, string, Warning, Warning, number]>([
  ['a reworded finding', 'disk', ['nearly full', ['space']], ['little room', ['space']], 1],
  ['a further finding', 'disk', ['trouble', ['space']], ['trouble', ['space', 'devices']], 2],
  ['a finding less', 'disk', ['full. broken', ['space', 'devices']], ['full', ['space']], 1],
  ['the upgrade of the agent', 'disk', ['86 % used'], ['87 % used', ['space']], 1],
  [
    'a further finding after the upgrade',
    'disk',
    ['86 % used'],
    ['87 % used. Errors', ['space', 'devices']],
    2,
  ],
  ['the result of an older agent', 'tls', ['valid for 9 days', ['certificate']], ['valid for 8 days'], 1],
  ['a further finding of an older agent', 'disk', ['86 % used', ['space']], ['87 % used. Errors'], 2],
  ['an alias', 'alias', ['slow', ['slow']], ['expires', ['certificate']], 1],
])('a warning with %s is notified the right number of times', (_, type, first, second, count) => {
  const run = new Scenario();
  const resultOf = ([output, findings]: Warning) =>
    ({
      status: 'warning',
      output,
      ...(findings && { resultCause: { kind: 'other' as const, findings } }),
    }) as const;
  run.check('disk', { type, ...resultOf(first) });
  run.seconds(16 * minutes);
  run.record({ kind: 'check.output', check: 'disk', ...resultOf(second) });
  run.seconds(120 * minutes);
  expect(run.titles()).toHaveLength(count);
});
