/** Prometheus' text format, version 0.0.4. prom-client cannot write it in slices, and the leader has a series for each node. */
import { forEachSliced } from '../../../proto/slices/lists.ts';
import type { Work } from '../../../proto/slices/scheduler.ts';
import type { Metric, MetricValue } from './metric.ts';

export const prometheusType = 'text/plain; version=0.0.4; charset=utf-8';

/** The largest metric is the same object in most scrapes. */
const texts = new WeakMap<Metric, string>();

/** Leaves out metrics without values. Of values with equal labels, which Prometheus rejects, it takes the last. */
export function* prometheusText(metrics: readonly Metric[]): Work<string> {
  let text = '';
  for (const metric of metrics) {
    if (metric.values.length === 0) continue;
    if (!texts.has(metric)) texts.set(metric, yield* metricText(metric));
    text += texts.get(metric);
  }
  return text;
}

function* metricText({ name, help, type, values }: Metric): Work<string> {
  const lines = new Map<string, string>();
  yield* forEachSliced(values, ({ labels, value }) => {
    const series = labelsText(labels);
    lines.set(series, `${name}${series} ${numberText(value)}\n`);
  });
  return `# HELP ${name} ${escaped(help, /[\\\n]/g)}\n# TYPE ${name} ${type}\n${[...lines.values()].join('')}`;
}

function labelsText(labels: MetricValue['labels']): string {
  let text = '';
  for (const name in labels) text += `${text && ','}${name}="${escaped(labels[name]!, /[\\\n"]/g)}"`;
  return text && `{${text}}`;
}

function escaped(text: string, special: RegExp): string {
  return text.replace(special, (character) => (character === '\n' ? '\\n' : `\\${character}`));
}

function numberText(value: number): string {
  if (Math.abs(value) !== Number.POSITIVE_INFINITY) return String(value);
  return value > 0 ? '+Inf' : '-Inf';
}
