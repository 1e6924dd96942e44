import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  acceptsInconclusive,
  applyResult,
  type CheckState,
  immediate,
  initialState,
  markStale,
  type ResultStatus,
  type StatusThresholds,
} from '../../checks/status-machine.ts';
import type { CheckStatus } from '../../proto/schema/status.ts';

const at = (ms: number) => ({ nowMs: ms, wallMs: 1_000_000 + ms });

/** Applies a result that came at `ms`. */
function apply(
  state: CheckState,
  thresholds: StatusThresholds,
  status: ResultStatus,
  ms: number,
): CheckState {
  return applyResult(state, thresholds, { status, output: `${status} at ${ms}` }, at(ms));
}

const letters = { p: 'passing', w: 'warning', c: 'critical' } as const;

/** Statuses after each result of `p c c …`, as first letters. */
function follow(results: string, thresholds: Partial<StatusThresholds>, from = initialState(at(0))): string {
  let state = from;
  const seen: string[] = [];
  for (const [index, letter] of [...results.replaceAll(' ', '')].entries()) {
    const rule = { ...immediate, ...thresholds };
    state = apply(state, rule, letters[letter as keyof typeof letters], index + 1);
    seen.push(state.status[0]!);
  }
  return seen.join(' ');
}

test('without thresholds the status is the result', () => {
  expect(follow('p w c p c w p', {})).toBe('p w c p c w p');
});

test('a check is critical after failures_before_critical failures in a row', () => {
  expect(follow('p c c p c c c c', { failuresBeforeCritical: 3, failuresBeforeWarning: 3 })).toBe(
    'p p p p p p c c',
  );
});

test('a check is warning after failures_before_warning failures', () => {
  expect(follow('p c c c c', { failuresBeforeCritical: 4, failuresBeforeWarning: 2 })).toBe('p p w w c');
});

test('a check is passing again after success_before_passing results in a row', () => {
  expect(follow('c p p c p p p', { successBeforePassing: 3 })).toBe('c c c c c c p');
});

test('the first result counts at once in spite of the thresholds, as in Consul', () => {
  const slow = { successBeforePassing: 3, failuresBeforeCritical: 3, failuresBeforeWarning: 3 };
  expect(follow('p', slow)).toBe('p');
  expect(follow('c', slow)).toBe('c');
  expect(follow('c', slow, initialState(at(0), 'passing'))).toBe('c');
});

test('a warning result needs no threshold unless the check is critical', () => {
  expect(follow('p w', { failuresBeforeWarning: 5, failuresBeforeCritical: 5 })).toBe('p w');
  expect(follow('c w w w', { successBeforePassing: 3 })).toBe('c c c w');
});

test('a warning counts as a success, as in Consul', () => {
  expect(follow('c w w p', { successBeforePassing: 3 })).toBe('c c c p');
});

test('a critical result does not change critical to warning', () => {
  expect(
    follow('c p c', { successBeforePassing: 2, failuresBeforeCritical: 5, failuresBeforeWarning: 1 }),
  ).toBe('c c c');
});

/** New status for each status and result, when one result is enough. */
const table: Record<CheckStatus, Record<ResultStatus, CheckStatus>> = {
  pending: { passing: 'passing', warning: 'warning', critical: 'critical' },
  passing: { passing: 'passing', warning: 'warning', critical: 'critical' },
  warning: { passing: 'passing', warning: 'warning', critical: 'critical' },
  critical: { passing: 'passing', warning: 'warning', critical: 'critical' },
  stale: { passing: 'passing', warning: 'warning', critical: 'critical' },
};

/** The same when two results in a row are required, and this is the first. */
const tableForTwo: Record<CheckStatus, Record<ResultStatus, CheckStatus>> = {
  pending: { passing: 'passing', warning: 'warning', critical: 'critical' },
  passing: { passing: 'passing', warning: 'warning', critical: 'passing' },
  warning: { passing: 'warning', warning: 'warning', critical: 'warning' },
  critical: { passing: 'critical', warning: 'critical', critical: 'critical' },
  stale: { passing: 'passing', warning: 'warning', critical: 'critical' },
};

const two: StatusThresholds = {
  successBeforePassing: 2,
  failuresBeforeWarning: 2,
  failuresBeforeCritical: 2,
};

test.each(Object.keys(table) as CheckStatus[])('%s follows each result by the table', (status) => {
  const state: CheckState = { ...initialState(at(0), status), result: 'passing', resultAtMs: 0 };
  for (const result of Object.keys(table[status]) as ResultStatus[]) {
    expect(apply(state, immediate, result, 1).status).toBe(table[status][result]);
    expect(apply(state, two, result, 1).status).toBe(tableForTwo[status][result]);
  }
});

test('a result that confirms the status does not change the time of the last change', () => {
  let state = apply(initialState(at(0)), immediate, 'passing', 10);
  state = apply(state, immediate, 'passing', 20);
  expect(state).toMatchObject({
    ...{ changedAtMs: 10, changedWallMs: 1_000_010 },
    ...{ resultAtMs: 20, resultWallMs: 1_000_020, output: 'passing at 20' },
  });
});

test('a stale check takes the status of its next result', () => {
  const passing = apply(initialState(at(0)), two, 'passing', 10);
  const stale = markStale(passing, at(500));
  expect(stale).toMatchObject({ status: 'stale', changedAtMs: 500, resultAtMs: 10 });
  expect(apply(stale, two, 'critical', 600).status).toBe('critical');
  expect(markStale(stale, at(700))).toBe(stale);
});

test('a check without a result cannot become stale', () => {
  const pending = initialState(at(0));
  expect(markStale(pending, at(500))).toBe(pending);
});

const results = fc.array(fc.constantFrom<ResultStatus>('passing', 'warning', 'critical'), { maxLength: 60 });
const rules = fc
  .tuple(fc.integer({ min: 1, max: 5 }), fc.integer({ min: 1, max: 5 }), fc.integer({ min: 1, max: 5 }))
  .map(([successBeforePassing, a, b]) => ({
    successBeforePassing,
    failuresBeforeWarning: Math.min(a, b),
    failuresBeforeCritical: Math.max(a, b),
  }));

test('enough equal results in a row decide the status', async () => {
  await fc.assert(
    fc.property(
      results,
      rules,
      fc.constantFrom<ResultStatus>('passing', 'warning', 'critical'),
      (past, rule, last) => {
        let state = past.reduce(
          (state, result, index) => apply(state, rule, result, index),
          initialState(at(0)),
        );
        for (let i = 0; i < 5; i++) state = apply(state, rule, last, 100 + i);
        expect(state.status).toBe(last);
      },
    ),
  );
});

test('fewer than failures_before_critical failures never make a passing check critical', async () => {
  await fc.assert(
    fc.property(rules, (rule) => {
      let state = apply(initialState(at(0)), rule, 'passing', 0);
      for (let i = 1; i < rule.failuresBeforeCritical; i++) {
        state = apply(state, rule, 'critical', i);
        expect(state.status).not.toBe('critical');
      }
    }),
  );
});

test('a stale check accepts an inconclusive result only if its last result was passing', () => {
  const stale = initialState(at(0), 'stale');
  expect(acceptsInconclusive({ ...stale, result: 'passing' })).toBe(true);
  expect(acceptsInconclusive({ ...stale, result: 'critical' })).toBe(false);
});
