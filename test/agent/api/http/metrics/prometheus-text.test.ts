import { expect, test } from 'vitest';
import { counter, gauge } from '../../../../../agent/api/http/metrics/metric.ts';
import { prometheusText } from '../../../../../agent/api/http/metrics/prometheus-text.ts';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';

test('the text has escaped labels, each series once, and no empty metrics', () => {
  const values = [
    { labels: { a: 'C:\\ "x"\ny', b: '' }, value: Number.NEGATIVE_INFINITY },
    { labels: { a: 'twice', b: '' }, value: 1 },
    { labels: { a: 'twice', b: '' }, value: 0.5 },
  ];
  const metrics = [
    gauge('g', 'A "b"\nc', values),
    gauge('empty', '', []),
    counter('c_total', 'C', Number.NaN),
  ];
  expect(runAtOnce(prometheusText(metrics)).split('\n')).toEqual([
    String.raw`# HELP g A "b"\nc`,
    '# TYPE g gauge',
    String.raw`g{a="C:\\ \"x\"\ny",b=""} -Inf`,
    'g{a="twice",b=""} 0.5',
    '# HELP c_total C',
    '# TYPE c_total counter',
    'c_total NaN',
    '',
  ]);
});
