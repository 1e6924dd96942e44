import { expect, test } from 'vitest';
import { CheckRunner } from '../../checks/runner.ts';
import type { CheckResult, CheckTypes } from '../../checks/types/check-type.ts';
import { causeOf } from '../../proto/wording/check-output.ts';
import { VirtualClock } from '../sim/machine/clock.ts';
import { every10s } from './fakes.ts';

const response = (status: string) => `HTTP GET https://shop/: ${status} Output: `;
const results: Record<string, CheckResult> = {
  '.': { status: 'passing', output: response('200 OK') },
  w: { status: 'warning', output: `the certificate is valid for 2 more days\n${response('200 OK')}` },
  x: { status: 'critical', output: response('502 Bad Gateway') },
};

/**
 * Runs a target's check once for each character: `.` passes, `w` has a warning, and `x` fails. Returns each change
 * of the status with the number of its run, and the last output.
 */
async function play(runs: string, failuresBeforeCritical?: number) {
  const clock = new VirtualClock();
  let count = 0;
  const run = async () => (count < runs.length ? results[runs[count++]!]! : new Promise<never>(() => {}));
  const checkTypes = { classOf: () => 'network', load: async () => ({ run }) } as CheckTypes;
  const changes: string[] = [];
  const onChange = ({ to }: { to: string }) => void changes.push(`${count} ${to}`);
  const runner = new CheckRunner({ node: 'a', clock, checkTypes, onChange, warnsOfFailedRuns: true });
  const definition = every10s({ failures_before_critical: failuresBeforeCritical });
  runner.put(failuresBeforeCritical ? definition : { ...definition, repeatAfterMs: 3_000 });
  while (count < runs.length) await clock.settleFor(1_000);
  return { changes: changes.slice(1), output: runner.view(definition.id)!.output };
}

test('a website that fails every second request is a warning that says how many runs failed, and why', async () => {
  const { changes, output } = await play(`.${'x.'.repeat(15)}`);
  expect(changes).toEqual(['11 warning']);
  expect(causeOf(output)).toBe('10 of the last 20 runs failed: 502 Bad Gateway');
});

test('the warning ends after five runs in a row that needed no repeat', async () => {
  expect((await play(`.${'x.'.repeat(5)}....x.......`)).changes).toEqual(['11 warning', '22 passing']);
});

test('with failures_before_critical, each series of failed runs below that number counts as one', async () => {
  const { changes, output } = await play(`.${'xx.'.repeat(5)}`, 3);
  expect(changes).toEqual(['16 warning']);
  expect(causeOf(output)).toBe('5 of the last 11 runs failed: 502 Bad Gateway');
});

test('one outage that failures_before_critical has forgiven is no warning', async () => {
  expect((await play('....xxxxxxxxx......', 10)).changes).toEqual([]);
});

test('four failed runs in 20 are no warning, however often that happens', async () => {
  expect((await play('.....x.'.repeat(20))).changes).toEqual([]);
});

test.each([
  [undefined, ['3 critical', '10 passing']],
  [7, ['8 critical', '10 passing']],
])(
  'the runs of an outage leave no warning behind (failures_before_critical: %s)',
  async (threshold, changes) => {
    expect((await play('.xxxxxxxx.x...', threshold)).changes).toEqual(changes);
  },
);

test('the warning does not hide another one of the same check', async () => {
  const { output } = await play(`w${'xw'.repeat(5)}`);
  expect(output).toMatch(
    /^5 of the last 11 runs failed: 502 Bad Gateway\nthe certificate is valid for 2 more days/,
  );
});
