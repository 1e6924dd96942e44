import { expect, test } from 'vitest';
import { chartOf, formatValue, readingAt, stopsOf } from '../../../agent/ui/text/chart.ts';
import { ranges } from '../../../agent/ui/text/history.ts';

const [twoHours, day, , , year] = ranges;
const untilWallMs = 7_200_000;

/** A response time with the same mean in each of these minutes. */
function timesIn(minutes: readonly number[], meanOf = (_minute: number) => 0.1) {
  const Points = minutes.map((minute): [number, number, number, number] => {
    const mean = meanOf(minute);
    return [minute * 60, mean, mean, mean];
  });
  return {
    Name: '',
    Unit: 's',
    Warning: '',
    Critical: '',
    Last: 0.1,
    Periods: [{ StepSeconds: 60, Points }],
  };
}

function historyWith(Status: string, fromMinute: number, toMinute: number) {
  const time = (minute: number) => new Date(minute * 60_000).toISOString();
  return { Until: time(120), Spans: [{ Status, From: time(fromMinute), To: time(toMinute) }] };
}

test.each([
  ['every minute, with one late run', [[0, 1, 3, 4]]],
  [
    'every minute, with a pause',
    [
      [0, 1, 2],
      [10, 11],
    ],
  ],
  ['every 5 minutes', [[0, 5, 11, 15, 20]]],
  [
    'every 5 minutes, with a missing run',
    [
      [0, 5, 10],
      [20, 25],
    ],
  ],
  ['every hour', [[10, 70]]],
  ['first every 5 minutes, then every minute', [[0, 5, 10, 15, 20, 21, 22, 23, 24, 25, 26, 27]]],
  ['once', [[7]]],
])('the lines of a check that ran %s', (_, minutes) => {
  const { lines } = chartOf(timesIn(minutes.flat()), twoHours, untilWallMs);
  expect(lines.map((line) => line.map(({ from }) => from / 60))).toEqual(minutes);
});

test('no line crosses an outage, which the pointer and the keys find', () => {
  const chart = chartOf(timesIn([10, 70]), twoHours, untilWallMs, {
    history: historyWith('critical', 30, 40),
  });
  expect(chart.lines).toHaveLength(2);
  expect(stopsOf(chart)).toEqual([630, 2_100, 4_230]);
  expect(readingAt(chart, 2_100, 10)).toMatchObject({ sample: undefined, shades: [{ kind: 'outage' }] });
  expect(readingAt(chart, 665, 10)).toMatchObject({ sample: { from: 600 }, shades: [] });
});

test.each([
  ['critical', ['outage']],
  ['flapping', ['flapping']],
  ['maintenance', ['maintenance']],
  ['degraded', []],
  ['', []],
])('the status "%s" is shaded as %j', (status, kinds) => {
  const { shades } = chartOf(timesIn([]), twoHours, untilWallMs, { history: historyWith(status, 1, 2) });
  expect(shades.map(({ kind }) => kind)).toEqual(kinds);
});

test('a spike is cut off in a chart of times, but counts in the figures', () => {
  const value = timesIn([0, 1, 2, 3, 4], (minute) => (minute === 2 ? 11 : 1));
  expect(chartOf(value, twoHours, untilWallMs)).toMatchObject({
    top: 2,
    figures: { low: 1, mean: 3, high: 11 },
  });
  expect(chartOf({ ...value, Unit: '%' }, twoHours, untilWallMs).top).toBe(11);
});

test('each period shows its own step, and hours where the agent has no values', () => {
  const Periods = [86_400, 3_600, 600].map((StepSeconds) => ({
    StepSeconds,
    Points: { 86400: [0], 3600: [0, 3_600], 600: [4_200] }[StepSeconds]!.map(
      (from): [number, number, number, number] => [from, 1, 1, 1],
    ),
  }));
  const stepsIn = (range: typeof day | typeof year) =>
    chartOf({ ...timesIn([]), Periods }, range, untilWallMs)
      .lines.flat()
      .map(({ from, to }) => [from, to]);
  expect(stepsIn(day)).toEqual([
    [0, 3_600],
    [4_200, 4_800],
  ]);
  expect(stepsIn(year)).toEqual([[0, 86_400]]);
});

test.each([
  [0.0123, 's', '12.3 ms'],
  [2, 's', '2 s'],
  [1500, 'ms', '1.5 s'],
  [41021, 'MB', '41 GB'],
  [73.456, '%', '73.5 %'],
  [12, '', '12'],
])('%d %s is shown as %s', (number, unit, text) => {
  expect(formatValue(number, unit)).toBe(text);
});

test.each([
  ['~:200.000000', [200]],
  ['0:200', [200]],
  ['10:', [10]],
  ['10:200', [10, 200]],
  ['@10:20', [10, 20]],
  ['1:1', [1]],
  ['~:', []],
  ['20:10', []],
  ['high', []],
  ['9000', []],
])('the threshold %s is drawn at %j', (Warning, lines) => {
  const { limits } = chartOf({ ...timesIn([0], () => 100), Warning }, twoHours, untilWallMs);
  expect(limits.map((limit) => limit.value)).toEqual(lines);
});
