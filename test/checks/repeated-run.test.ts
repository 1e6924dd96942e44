/** A check of a target repeats a failed run before that failure counts. */
import { expect, test } from 'vitest';
import { parseAppliedDefinition } from '../../proto/schema/definitions/applied.ts';
import { detectionTimeOf } from '../../server/leader/targets/detection-time.ts';
import { every10s, host } from './fakes.ts';

function ofTarget(keys: object) {
  const checks = [{ id: 'web', tcp: 'shop:80', ...keys }];
  const parsed = parseAppliedDefinition('targets', { name: 'shop', checks });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.definition.checks[0]!.definition;
}

function running(keys: object) {
  const agent = host();
  agent.runner.put(ofTarget(keys));
  /** Lets the next run end with `status`, and returns when it has started. */
  const run = async (status: typeof agent.checkTypes.status) => {
    const { checkTypes, clock } = agent;
    checkTypes.status = status;
    const before = checkTypes.starts.length;
    while (checkTypes.starts.length === before || checkTypes.runningNow > 0) await clock.settleFor(100);
    return checkTypes.starts.at(-1)!.atMs;
  };
  return { ...agent, run, statuses: () => agent.changes.map(({ to }) => to) };
}

test.each([
  [{ interval: '5m' }, 3_000],
  [{ interval: '1s', timeout: '100ms', stale_after: 2 }, 3_000],
  [{ cron: '* * * * *', timeout: '1s', stale_after: 1 }, 3_000],
  [{ interval: '1m', failures_before_warning: 1 }, 3_000],
  [{ interval: '1m', retry_interval: '20s' }, 20_000],
])('with %j, only a failure that repeats itself counts, also in the first run', async (keys, pauseMs) => {
  const { run, statuses, checkTypes } = running(keys);
  for (let lost = 0; lost < 2; lost++) {
    const failedMs = await run('critical');
    expect((await run('passing')) - failedMs).toBeCloseTo(pauseMs + checkTypes.tookMs, -2);
  }
  await run('critical');
  expect(statuses()).toEqual(['passing']);
  await run('critical');
  expect(statuses()).toEqual(['passing', 'critical']);
});

test('a warning counts at once, and a lost request does not make it critical', async () => {
  const { run, statuses } = running({ interval: '1m' });
  await run('warning');
  expect(statuses()).toEqual(['warning']);
  await run('critical');
  await run('warning');
  expect(statuses()).toEqual(['warning']);
});

test('a check that is critical already runs once in each interval', async () => {
  const { run, clock, checkTypes } = running({ interval: '10s' });
  await run('critical');
  await clock.settleFor(60_000);
  const before = checkTypes.starts.length;
  await clock.settleFor(60_000);
  expect(checkTypes.starts.length - before).toBe(6);
});

test.each([
  ['a target with failures_before_critical: 1', ofTarget({ interval: '10s', failures_before_critical: 1 })],
  ['a host', every10s()],
])('the first failed run of %s counts', async (_, definition) => {
  const { runner, clock, checkTypes, changeTexts } = host();
  checkTypes.status = 'critical';
  runner.put(definition);
  await clock.settleFor(2_100);
  expect(changeTexts()).toEqual(['web: pending → critical (check)']);
});

test('the time to notice a failure includes the repeat', () => {
  const failureMs = (keys: object) => detectionTimeOf(ofTarget({ interval: '30s', ...keys })).failureMs;
  expect(failureMs({}) - failureMs({ failures_before_critical: 1 })).toBe(3_000 + 10_000);
});

test.each([
  [{ interval: '10m' }, 60_000],
  [{ interval: '10m', recovery_interval: '5m' }, 300_000],
  [{ interval: '10m', tcp: undefined, args: ['/bin/backup-test'] }, 600_000],
])('while it is critical, a check with %j runs every %i ms', async (keys, expectedMs) => {
  const { run } = running({ failures_before_critical: 1, ...keys });
  for (const _ of [1, 2]) await run('critical');
  const startMs = await run('critical');
  expect((await run('critical')) - startMs).toBeCloseTo(expectedMs, -3);
});
