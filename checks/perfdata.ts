/**
 * Parses performance data of Nagios plugins. It follows a `|` in the first line of the output, and a second
 * `|` in the lines after it: `'label'=value[unit];[warn];[crit];[min];[max]`, separated by spaces. Real
 * plugins also print decimal commas, text instead of values, and `;` or `,` instead of spaces.
 */
import { removeCut, truncateOutput } from './output-buffer.ts';

/** One measured value. `warning` and `critical` are Nagios ranges, '' for none. */
export interface Metric {
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  readonly warning: string;
  readonly critical: string;
  readonly min: number | null;
  readonly max: number | null;
}

/**
 * Maximum number of output bytes that are searched for metrics. Some plugins print far more than the check
 * keeps as its output.
 */
export const perfdataBytesMax = 65_536;
const metricsMax = 250;
const nameLengthMax = 200;

const label = /(?:'((?:[^']|'')*)'|([^'=|\s][^=|\s]*))=/;
const value = /([-+]?(?:\d+(?:[.,]\d+)*|[.,]\d+)(?:e[-+]?\d+)?)([A-Zµ°%/]*)/;
/**
 * Matches up to four fields after a metric's value: `;warn;crit;min;max`. Text that contains `=` is not such
 * a field, but the start of the next metric.
 */
const thresholds = /((?:;(?:[^=;,|\s]|,(?=\d))*(?=[;,|\s]|$)){0,4})/;
/**
 * Matches the end of a metric: the end of the word, or separators before the next label. Without it,
 * `2026-12-17` would be read as the number 2026.
 */
const end = /(?:[;,]*(?=[|\s]|$)|[;,]+(?=[^=;,\s]+=))/;
const item = new RegExp([label, value, thresholds, end].map(({ source }) => source).join(''), 'giy');

/**
 * Returns the metrics in the order of the output. If there are more than 250, it keeps the first 250 in
 * alphabetical order, so that every run reports the same metrics.
 */
export function parsePerfdata(output: string): Metric[] {
  const metrics = new Map<string, Metric>();
  for (const part of perfdataParts(removeCut(truncateOutput(output, perfdataBytesMax)))) {
    for (let at = wordStart(part, 0); at < part.length;) {
      item.lastIndex = at;
      const found = item.exec(part);
      const metric = found && toMetric(found);
      if (metric && !metrics.has(metric.name)) metrics.set(metric.name, metric);
      // Words that are not metrics are skipped, for example the value `U` for unknown.
      at = wordStart(part, found ? item.lastIndex : wordEnd(part, at));
    }
  }
  const all = [...metrics.values()];
  if (all.length <= metricsMax) return all;
  return all.toSorted((a, b) => (a.name < b.name ? -1 : 1)).slice(0, metricsMax);
}

/**
 * Returns the parts of the output that contain performance data: the text after `|` in the first line, and
 * the text after the first `|` in the remaining lines.
 */
function perfdataParts(output: string): string[] {
  const lineEnd = output.indexOf('\n');
  const firstLine = lineEnd === -1 ? output : output.slice(0, lineEnd);
  const longText = lineEnd === -1 ? '' : output.slice(lineEnd + 1);
  return [firstLine, longText].flatMap((text) => {
    const bar = text.indexOf('|');
    return bar === -1 ? [] : [text.slice(bar + 1)];
  });
}

function toMetric(found: RegExpExecArray): Metric | null {
  const [, quoted, bare, number, unit, rest] = found;
  const name = (quoted?.replaceAll("''", "'") ?? bare!).trim().slice(0, nameLengthMax);
  const value = parseNumber(number!);
  if (value === null || name === '') return null;
  const [warning = '', critical = '', min = '', max = ''] = rest!.split(';').slice(1);
  return {
    name,
    value,
    unit: unit!,
    warning: withDots(warning),
    critical: withDots(critical),
    min: parseNumber(min),
    max: parseNumber(max),
  };
}

/**
 * Parses a number with a decimal point or comma and optional thousands separators: `1234.5`, `1234,5`,
 * `1,234.5`, `1.234,5` or `1,234,567`. Returns null for any other text.
 */
function parseNumber(text: string): number | null {
  const [, sign = '', digits = '', exponent = ''] = /^([-+]?)([\d.,]+)(e.*)?$/i.exec(text) ?? [];
  const separators: readonly string[] = digits.match(/[.,]/g) ?? [];
  const last = separators.at(-1) ?? '.';
  const isDecimal = separators.indexOf(last) === separators.length - 1;
  const [whole = '', fraction = ''] = isDecimal ? digits.split(last) : [digits];
  if (separators.length > 1 && !/^\d{1,3}(?:([.,])\d{3})(?:\1\d{3})*$/.test(whole)) return null;
  const number = Number(`${sign}${whole.replaceAll(/[.,]/g, '')}.${fraction}${exponent}`);
  return digits === '' || !Number.isFinite(number) ? null : number;
}

/** Replaces decimal commas with dots in a Nagios threshold range, such as `@0,5:1,5`. */
function withDots(range: string): string {
  return range.replaceAll(/(\d),(\d)/g, '$1.$2');
}

function wordStart(text: string, from: number): number {
  return indexOfMatch(/[^;,|\s]/g, text, from);
}

function wordEnd(text: string, from: number): number {
  return indexOfMatch(/[|\s]/g, text, from);
}

function indexOfMatch(pattern: RegExp, text: string, from: number): number {
  pattern.lastIndex = from;
  return pattern.exec(text)?.index ?? text.length;
}
