/** Decides what a chart shows: its values, gaps, scale and shaded times. All times are Unix seconds. */
import { parseRange } from '../../../proto/parse/nagios-range.ts';
import type { ApiValue } from '../../api/http/ui/check-values-schemas.ts';
import { countOutages, periodOf, type Range, type Timeline } from './history.ts';

interface Interval {
  readonly from: number;
  readonly to: number;
}

/** The measurements of one step, such as a minute or a day. */
export interface Sample extends Interval {
  /** Where it is drawn: in the middle of the part of its step that lies within the chart. */
  readonly at: number;
  readonly low: number;
  readonly mean: number;
  readonly high: number;
}

export interface Shade extends Interval {
  /** `flapping` is a day with so many outages that the servers keep only their total. */
  readonly kind: 'outage' | 'flapping' | 'maintenance';
}

export interface Chart extends Interval {
  /** The samples, oldest first. Those of one list are joined by a line. */
  readonly lines: ReadonlyArray<readonly Sample[]>;
  readonly outages: number;
  readonly shades: readonly Shade[];
  /** Of the whole period; null without samples. */
  readonly figures: Pick<Sample, 'low' | 'mean' | 'high'> | null;
  /** The y axis covers at least these values. */
  readonly bottom: number;
  readonly top: number;
  /** The warning and critical thresholds that lie within the chart. */
  readonly limits: ReadonlyArray<{ readonly tone: 'warn' | 'bad'; readonly value: number }>;
}

const hourSeconds = 3_600;
const shadeKinds: Readonly<Record<string, Shade['kind']>> = {
  critical: 'outage',
  failed: 'outage',
  stale: 'outage',
  flapping: 'flapping',
  maintenance: 'maintenance',
};

/** Returns the chart of the `range` that ends at `untilWallMs`. Its y axis reaches at least `topMin`. */
export function chartOf(
  value: ApiValue,
  range: Range,
  untilWallMs: number,
  { history, topMin = 0 }: { history?: Timeline | undefined; topMin?: number } = {},
): Chart {
  const to = untilWallMs / 1_000;
  const period = { from: to - range.hours * hourSeconds, to };
  const samples = samplesOf(value, range, period);
  const shades = history === undefined ? [] : shadesOf(history, period);
  const figures = figuresOf(samples);
  const isTime = value.Unit === 's' || value.Unit === 'ms';
  const highest = Math.min(figures?.high ?? 0, isTime ? spikeLimit(samples) : Number.POSITIVE_INFINITY);
  const bottom = Math.min(0, figures?.low ?? 0);
  // Leave out thresholds far above the values, which would flatten the line at the bottom of the chart.
  const limits = [...endsOf('warn', value.Warning), ...endsOf('bad', value.Critical)].filter(
    (limit) => limit.value >= bottom && limit.value <= Math.max(topMin, highest * 3),
  );
  const top = Math.max(topMin, highest, ...limits.map((limit) => limit.value)) || 1;
  const outages = countOutages(
    history?.Spans.filter((span) => periodOf(span, history).toWallMs > period.from * 1_000) ?? [],
  );
  return { ...period, outages, lines: splitAtGaps(samples, shades), shades, figures, bottom, top, limits };
}

export function hasRange({ Periods }: ApiValue, range: Range): boolean {
  return Periods.some(({ StepSeconds }) => StepSeconds === range.stepSeconds);
}

function samplesOf({ Periods }: ApiValue, { stepSeconds }: Range, period: Interval): Sample[] {
  const withStep = (step: number) =>
    (Periods.find(({ StepSeconds }) => StepSeconds === step)?.Points ?? []).flatMap(
      ([from, low, mean, high]) => {
        const [start, end] = [Math.max(from, period.from), Math.min(from + step, period.to)];
        return start < end ? [{ from, to: from + step, at: (start + end) / 2, low, mean, high }] : [];
      },
    );
  const steps = Periods.map(({ StepSeconds }) => StepSeconds).filter((step) => step <= stepSeconds);
  const own = withStep(Math.max(...steps));
  // An agent that has crashed, or has taken a check over, lacks older values. The servers have their hours.
  const firstFrom = own[0]?.from ?? Number.POSITIVE_INFINITY;
  return [...withStep(hourSeconds).filter(({ to }) => to <= firstFrom), ...own];
}

function shadesOf(history: Timeline, period: Interval): Shade[] {
  return history.Spans.flatMap((span) => {
    const kind = shadeKinds[span.Status];
    const { fromWallMs, toWallMs } = periodOf(span, history);
    const [from, to] = [Math.max(period.from, fromWallMs / 1_000), toWallMs / 1_000];
    return kind !== undefined && to > period.from ? [{ kind, from, to }] : [];
  });
}

function figuresOf(samples: readonly Sample[]): Chart['figures'] {
  if (samples.length === 0) return null;
  const sum = (part: (sample: Sample) => number) =>
    samples.reduce((total, sample) => total + part(sample) * (sample.to - sample.from), 0);
  return {
    low: Math.min(...samples.map(({ low }) => low)),
    mean: sum(({ mean }) => mean) / sum(() => 1),
    high: Math.max(...samples.map(({ high }) => high)),
  };
}

/**
 * Returns the time above which the chart is cut off, so that a spike does not flatten the rest: twice the
 * highest mean after the highest 2 % are left out. With means of 100 ms and one of 9 s, that is 200 ms.
 */
function spikeLimit(samples: readonly Sample[]): number {
  const means = samples.map(({ mean }) => mean).sort((a, b) => b - a);
  const usual = means[means.length < 5 ? 0 : Math.ceil(means.length / 50)] ?? 0;
  return usual > 0 ? 2 * usual : Number.POSITIVE_INFINITY;
}

/**
 * Breaks the line where steps without a value are shaded, or are more than usual for the check. The samples
 * nearby show what is usual, because the interval can change: a check that runs every 5 minutes has a gap if
 * two of its minutes are 9 minutes apart.
 */
function splitAtGaps(samples: readonly Sample[], shades: readonly Shade[]): Sample[][] {
  const distances = samples.slice(1).map(({ from }, at) => from - samples[at]!.from);
  const lines: Sample[][] = [];
  for (const [at, sample] of samples.entries()) {
    const before = samples[at - 1];
    const nearby = distances.slice(Math.max(0, at - 4), at + 3).sort((a, b) => a - b);
    const usual = nearby[(nearby.length - 1) >> 1] ?? 0;
    const isGap = (empty: Interval) =>
      empty.to - empty.from > 1.5 * usual ||
      (empty.from < empty.to && shades.some((shade) => overlap(shade, empty)));
    if (before === undefined || isGap({ from: before.to, to: sample.from })) lines.push([]);
    lines.at(-1)!.push(sample);
  }
  return lines;
}

function overlap(a: Interval, b: Interval): boolean {
  return a.from < b.to && b.from < a.to;
}

/** Returns the times at which the arrow keys stop: each sample, and each shaded time without one. */
export function stopsOf({ lines, shades }: Chart): number[] {
  const samples = lines.flat();
  const between = shades
    .map(({ from, to }) => (from + to) / 2)
    .filter((at) => !samples.some(({ from, to }) => from <= at && at <= to));
  return [...samples.map(({ at }) => at), ...between].sort((a, b) => a - b);
}

/** Returns what a chart shows at a time. What is at most `slack` seconds away counts too. */
export function readingAt({ lines, shades }: Chart, at: number, slack: number) {
  const near = { from: at - slack, to: at + slack };
  const sample = lines
    .filter((line) => overlap({ from: line[0]!.from, to: line.at(-1)!.to }, near))
    .flat()
    .sort((a, b) => Math.abs(a.at - at) - Math.abs(b.at - at))[0];
  const isShown = (shade: Shade) => overlap(shade, near) || (sample !== undefined && overlap(shade, sample));
  return { at, sample, shades: shades.filter(isShown) };
}

function endsOf(tone: 'warn' | 'bad', threshold: string) {
  const range = parseRange(threshold);
  if (range === null) return [];
  // A range such as `0:200` starts at 0 only because the value cannot be lower.
  const ends = range.start === 0 || range.start === range.end ? [range.end] : [range.start, range.end];
  return ends.filter(Number.isFinite).map((value) => ({ tone, value }));
}

const byteUnits = /^(B|KB|MB|GB|TB)$/i;

/** Formats a measured value with its unit, such as `12 ms`, `41 GB` or `73 %`. */
export function formatValue(value: number, unit: string): string {
  if (unit === 'ms') return formatValue(value / 1_000, 's');
  if (unit === 's' && Math.abs(value) < 1) return `${significant(value * 1_000)} ms`;
  if (byteUnits.test(unit)) {
    const units = ['B', 'KB', 'MB', 'GB', 'TB'];
    let at = units.indexOf(unit.toUpperCase());
    let shown = value;
    for (; Math.abs(shown) >= 1_000 && at < units.length - 1; at++) shown /= 1_000;
    return `${significant(shown)} ${units[at]}`;
  }
  return `${significant(value)}${unit === '' || unit === 'c' ? '' : ` ${unit}`}`;
}

function significant(value: number): string {
  return Number(value.toPrecision(3)).toLocaleString();
}
