import { expect, test } from 'vitest';
import { drawChart, formatValue } from '../../../agent/ui/text/chart.ts';

const value = { Name: 'used', Unit: '%', Warning: '80', Critical: '9000', Last: 70, Periods: [] };

test('the line breaks where values are missing, and only near thresholds are drawn', () => {
  const chart = drawChart(
    value,
    [
      [0, 40, 50, 60],
      [60, 50, 50, 50],
      [600, 70, 70, 70],
    ],
    60,
  )!;
  expect(chart.line.match(/M/g)).toHaveLength(2);
  expect(chart).toMatchObject({ top: 100, fromWallMs: 0, toWallMs: 660_000 });
  expect(chart.limits).toEqual([{ tone: 'warn', value: 80, y: 32 }]);
  expect(drawChart(value, [], 60)).toBeNull();
});

test('a single value is a line as wide as its step, and the scale can be fixed', () => {
  expect(drawChart(value, [[0, 25, 25, 25]], 60, 100)!.line).toBe('M0,120L1000,120');
});

test.each([
  [0.0123, 's', '12.3 ms'],
  [2, 's', '2 s'],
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
])('the threshold %s is drawn at %j', (Warning, lines) => {
  const { limits } = drawChart({ ...value, Warning }, [[0, 100, 100, 100]], 60)!;
  expect(limits.map((limit) => limit.value)).toEqual(lines);
});
