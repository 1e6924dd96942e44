/** Response times on their way from an agent's queue into the state, and back into a chart. */
import { expect, test } from 'vitest';
import { UnsentTimes } from '../../../../agent/local/applied/unsent-times.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ValueSeries } from '../../../../proto/rpc/rpc.ts';
import type { TimesBatch } from '../../../../proto/schema/rpc/response-times.ts';
import { targetValues } from '../../../../server/api/rpc/methods/target-values.ts';
import { ResponseTimes } from '../../../../server/leader/targets/response-times.ts';
import { encodeState, viewState } from '../../../../server/state/fsm/snapshot.ts';
import { AvailabilityHarness } from '../../state/fsm/availability/harness.ts';

const [hourMs, dayMs] = [3_600_000, 86_400_000];
const midnightMs = Date.UTC(2027, 0, 1);
const checks = [
  { id: 'ping', icmp: 'shop', interval: '1m', timeout: '30s' },
  { id: 'port', tcp: 'shop:80', interval: '1m' },
];

function started() {
  const harness = new AvailabilityHarness();
  harness.wallMs = midnightMs;
  const add = () => {
    harness.define({ targets: [{ name: 'shop', checks }] });
    harness.apply({ kind: 'targets.assign', moves: [['shop', ['a', 'b']]] });
  };
  for (const agent of ['a', 'b', 'c']) harness.alive(agent);
  add();
  const faults = { losesAnswer: false };
  const call = async (_: string, batch: TimesBatch) => {
    harness.apply({ kind: 'responseTimes.add', ...batch });
    if (faults.losesAnswer) throw new ExpectedError('OUTCOME_UNKNOWN');
  };
  const clock = { wallMs: () => harness.wallMs, nowMs: () => harness.clusterMs };
  const ports = {
    id: 's1',
    clock,
    logger: { info() {} },
    state: () => harness.fsm.state,
    localRpc: { call },
  };
  const times = new ResponseTimes(ports as never);
  let runs = 0;
  const receive = (node: string, all: Array<[ageMs: number, ms: number]>) =>
    times.receive({
      node,
      runId: `${runs++}`,
      times: { first: 0, runs: all.map((run) => ['shop', 'ping', ...run]) },
    });
  /** Reports runs that were half a minute apart. */
  const report = (node: string, ...all: number[]) =>
    receive(
      node,
      all.map((ms, at) => [(all.length - 1 - at) * 30_000, ms]),
    );
  const request = { consensus: harness, context: { clock, leaderTasks: () => ({ responseTimes: times }) } };
  const read = (answers: Record<string, ValueSeries[]> = {}, check = 'ping') =>
    targetValues({ node: 'shop', check }, request as never, async ({ node }) => {
      if (answers[node] === undefined) throw new ExpectedError('TIMEOUT');
      return { values: answers[node] };
    });
  const points = async (stepMs: number) =>
    (await read())[0]!.periods.find((period) => period.stepMs === stepMs)!.points;
  return { harness, add, faults, clock, times, receive, report, read, points };
}

test('hours and days have the lowest, the weighted mean and the highest time, saved or not', async () => {
  const { harness, times, report, read, points } = started();
  harness.pass(60);
  report('a', 10, 20);
  await times.save();
  report('b', 60);
  report('c', 9_000);
  harness.pass(3_600);
  report('a', 110);
  for (const _ of ['unsaved', 'saved']) {
    expect(await points(hourMs)).toEqual([
      [midnightMs, 10, 30, 60],
      [midnightMs + hourMs, 110, 110, 110],
    ]);
    expect(await points(dayMs)).toEqual([[midnightMs, 10, 50, 110]]);
    expect(await read()).toMatchObject([{ name: 'rtt', unit: 'ms', last: 110 }]);
    await times.save();
  }
});

test('a repeated report and a repeated command count once, in the hour of their run', async () => {
  const { harness, faults, clock, times, read } = started();
  const unsent = new UnsentTimes(clock);
  const send = () => times.receive({ node: 'a', runId: 'r', times: unsent.next() });
  harness.pass(3_500);
  unsent.add('shop', 'port', 10);
  harness.pass(200);
  send();
  unsent.add('shop', 'port', 30);
  send();
  unsent.confirm(unsent.next()!);
  expect(unsent.next()).toBeUndefined();
  faults.losesAnswer = true;
  await times.save();
  faults.losesAnswer = false;
  for (const ms of [20, 40]) {
    harness.pass(60);
    unsent.add('shop', 'port', ms);
  }
  send();
  for (const _ of ['unconfirmed', 'repeated']) {
    const [{ periods, unit }] = (await read({}, 'port')) as [ValueSeries];
    expect([unit, ...periods.map(({ points }) => points.map(([, , mean]) => mean))]).toEqual([
      ...['s', [], []],
      [0.01, 0.03],
      [0.025],
    ]);
    await times.save();
  }
});

test('times above the timeout, and more runs than the interval allows, are dropped', async () => {
  const { harness, receive, report, points } = started();
  harness.pass(600);
  report('a', 7, 7, 7);
  receive('b', [[0, 30_001]]);
  receive('b', Array(300).fill([0, 27]));
  receive('b', [[60_000, 7_800]]);
  expect(await points(hourMs)).toEqual([[midnightMs, 7, 17, 27]]);
});

test('the times count at once after the interval of a check has been shortened', async () => {
  const { harness, add, receive, points } = started();
  harness.define({ targets: [{ name: 'shop', checks: [{ ...checks[0], interval: '24h' }] }] });
  receive('a', [[0, 10]]);
  add();
  harness.pass(60);
  receive('a', [[0, 30]]);
  expect(await points(hourMs)).toEqual([[midnightMs, 10, 20, 30]]);
});

test('35 days and 400 days are kept, also if the clock was years ahead', async () => {
  const { harness, times, report, points } = started();
  harness.pass(60);
  const run = async (count: number, seconds: number) => {
    for (let step = 0; step < count; step++) {
      harness.pass(seconds);
      report('a', 0.05, 30_000);
      await times.save();
    }
  };
  await run(380, 86_400);
  await run(36 * 24, 3_600);
  expect([(await points(hourMs)).length, (await points(dayMs)).length]).toEqual([35 * 24 + 1, 401]);
  expect((await points(dayMs)).at(-2)).toEqual([expect.any(Number), 0.05, 15_000, 30_000]);
  const { hours, days } = harness.fsm.state.responseTimes.get('shop/ping')!;
  expect(hours.length + days.length).toBe(12_420);
  harness.wallMs += 1_000 * dayMs;
  await run(1, 60);
  harness.wallMs -= 1_000 * dayMs;
  expect([(await points(hourMs)).length, (await points(dayMs)).length]).toEqual([35 * 24, 400]);
});

test('the times of a removed target return with it, until they are 400 days old', async () => {
  const { harness, add, times, report, points } = started();
  report('a', 10);
  await times.save();
  harness.define({ targets: [{ name: 'blog', checks }] }, true);
  const passDays = (days: number) => {
    harness.pass(days * 86_400);
    harness.apply({ kind: 'responseTimes.add', batchId: `after ${days}`, entries: [] });
  };
  expect(harness.fsm.state.applied.targets.has('shop')).toBe(false);
  passDays(399);
  add();
  expect(await points(dayMs)).toEqual([[midnightMs, 10, 10, 10]]);
  passDays(3);
  expect(harness.fsm.state.responseTimes.size).toBe(0);
});

test('a restore adds the older times and keeps the newer ones, also if it is repeated', async () => {
  const [lost, next] = [started(), started()];
  lost.report('a', 10);
  await lost.times.save();
  next.harness.pass(86_400);
  next.report('a', 30);
  await next.times.save();
  for (const id of ['first', 'second']) {
    const [records] = encodeState(viewState(lost.harness.fsm.state));
    next.harness.apply({ kind: 'restore.begin', id });
    next.harness.apply({ kind: 'restore.piece', id, number: 1, records: records! });
    next.harness.apply({ kind: 'restore.finish', id, pieces: 1 });
    expect((await next.points(dayMs)).map(([, , mean]) => mean)).toEqual([10, 30]);
    expect(next.harness.fsm.state.responseTimes.get('shop/ping')!.days).toHaveLength(20);
  }
});

test('the fine values of the present and the earlier agents are combined', async () => {
  const { harness, report, read } = started();
  await expect(read()).rejects.toMatchObject({ code: 'TIMEOUT' });
  report('a', 10);
  harness.apply({ kind: 'targets.assign', moves: [['shop', ['b', 'c']]] });
  const seriesOf = (last: number, counts: number[]): ValueSeries[] => {
    const points = counts.map((_, at) => [midnightMs + at * 60_000, last, last, last] as const);
    return [
      {
        name: 'rtt',
        unit: 'ms',
        warning: '',
        critical: '',
        last,
        periods: [{ stepMs: 60_000, points, counts }],
      },
    ];
  };
  const [{ last, periods }] = (await read({ a: seriesOf(10, [3]), c: seriesOf(50, [1, 1]) })) as [
    ValueSeries,
  ];
  expect([last, ...periods[0]!.points]).toEqual([
    50,
    [midnightMs, 10, 20, 50],
    [midnightMs + 60_000, 50, 50, 50],
  ]);
});
