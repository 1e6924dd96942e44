/**
 * Writes metrics in Prometheus' text format, version 0.0.4. The leader has a series for each node, so the
 * text must be written in time slices, which the prom-client library cannot do.
 */
import { forEachSliced } from '../../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import type { Metric, MetricValue } from './metric.ts';

export const prometheusType = 'text/plain; version=0.0.4; charset=utf-8';
const linesPerStep = 1_000;

/**
 * Cache of each metric's text. It pays off because the largest metric, `rollcall_node_up`, remains the same
 * object until a node changes its state.
 */
const texts = new WeakMap<Metric, string>();

/**
 * Formats metrics as text, leaving out metrics without values. If several values have equal labels, only the
 * last is written, because Prometheus rejects duplicates.
 */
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
  let text = `# HELP ${name} ${escaped(help, /[\\\n]/g)}\n# TYPE ${name} ${type}\n`;
  const all = [...lines.values()];
  for (let start = 0; start < all.length; start += linesPerStep) {
    text += all.slice(start, start + linesPerStep).join('');
    yield;
  }
  return text;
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
