/** Geometry of a chart: values to coordinates, without a library. */
import { parseRange } from '../../../proto/text/nagios-range.ts';
import type { ApiValue } from '../../api/http/ui/check-values-schemas.ts';

type Point = ApiValue['Periods'][number]['Points'][number];

export const width = 1000;
export const height = 160;

export interface Chart {
  /** SVG path of the mean values. The line is interrupted where values are missing. */
  readonly line: string;
  /** SVG path of the band between the lowest and the highest value in each time interval. */
  readonly area: string;
  readonly top: number;
  readonly fromWallMs: number;
  readonly toWallMs: number;
  /** The warning and critical thresholds that lie within the chart, with their y coordinates. */
  readonly limits: ReadonlyArray<{
    readonly tone: 'warn' | 'bad';
    readonly y: number;
    readonly value: number;
  }>;
}

/**
 * Computes the geometry of a chart whose y axis reaches at least `topMin`. Returns null if there are no
 * points.
 */
export function drawChart(
  { Warning, Critical }: ApiValue,
  points: readonly Point[],
  stepSeconds: number,
  topMin = 0,
): Chart | null {
  const first = points[0];
  const last = points.at(-1);
  if (first === undefined || last === undefined) return null;
  const thresholds = [...endsOf('warn', Warning), ...endsOf('bad', Critical)];
  const highest = Math.max(...points.map(([, , , high]) => high));
  const lowest = Math.min(0, ...points.map(([, low]) => low));
  // Leave out thresholds far above the values, which would flatten the line at the bottom of the chart.
  const near = thresholds.filter(({ value }) => value >= lowest && value <= Math.max(topMin, highest * 3));
  const top = niceTop(Math.max(topMin, highest, ...near.map(({ value }) => value)));
  const endAt = last[0] + stepSeconds;
  const x = (at: number) => round(((at + stepSeconds / 2 - first[0]) / (endAt - first[0])) * width);
  const y = (value: number) => round(height - ((value - lowest) / (top - lowest)) * height);
  const parts = splitAtMissingPoints(points, stepSeconds).map((part) => widened(part, stepSeconds));
  return {
    line: parts.map((part) => path(part.map(([at, , mean]) => [x(at), y(mean)]))).join(''),
    area: parts
      .map((part) => {
        const above = part.map(([at, , , high]) => [x(at), y(high)] as const);
        const below = part.map(([at, low]) => [x(at), y(low)] as const).reverse();
        return `${path([...above, ...below])}Z`;
      })
      .join(''),
    top,
    fromWallMs: first[0] * 1_000,
    toWallMs: endAt * 1_000,
    limits: near.map(({ tone, value }) => ({ tone, value, y: y(value) })),
  };
}

function endsOf(tone: 'warn' | 'bad', threshold: string) {
  const range = parseRange(threshold);
  if (range === null) return [];
  // A range such as `0:200` starts at 0 only because the value cannot be lower.
  const ends = range.start === 0 || range.start === range.end ? [range.end] : [range.start, range.end];
  return ends.filter(Number.isFinite).map((value) => ({ tone, value }));
}

function splitAtMissingPoints(points: readonly Point[], stepSeconds: number): Point[][] {
  const parts: Point[][] = [];
  let before = Number.NEGATIVE_INFINITY;
  for (const point of points) {
    // Break the line only where more than one data point in a row is missing. A single missing point is
    // normal for a check that runs every minute.
    if (point[0] - before > 2 * stepSeconds) parts.push([]);
    parts.at(-1)!.push(point);
    before = point[0];
  }
  return parts;
}

/** Turns a single point into a line as wide as its step, so that it is visible. */
function widened(part: Point[], stepSeconds: number): Point[] {
  if (part.length > 1) return part;
  const [at, low, mean, high] = part[0]!;
  return [-0.5, 0.5].map((side) => [at + side * stepSeconds, low, mean, high]);
}

/** Builds an SVG path through the points. */
function path(points: ReadonlyArray<readonly [number, number]>): string {
  return `M${points.map(([x, y]) => `${x},${y}`).join('L')}`;
}

/** Rounds the top of the y axis up to 1, 1.5, 2, 3, 5 or 7 times a power of ten. */
function niceTop(value: number): number {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return (([1, 1.5, 2, 3, 5, 7].find((step) => step * power >= value) ?? 10) as number) * power;
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}

const byteUnits = /^(B|KB|MB|GB|TB)$/i;

/** Formats a measured value with its unit, such as `12 ms`, `41 GB` or `73 %`. */
export function formatValue(value: number, unit: string): string {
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
