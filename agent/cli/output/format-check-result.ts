/** Prints the result of a check. */
import { plainDisplay, stripControlChars } from '../terminal.ts';
import { paintStatus } from './colors.ts';

export interface ShownResult {
  readonly status: string;
  readonly output: string;
  readonly metrics: ReadonlyArray<{ readonly name: string; readonly value: number; readonly unit: string }>;
  readonly details: Readonly<Record<string, unknown>>;
  readonly durationMs: number;
}

/** Formats a check result as lines. The first line has the status. Output, metrics and details follow, indented. */
export function checkResultLines(title: string, result: ShownResult, { colors } = plainDisplay): string[] {
  const output = result.output.trimEnd();
  return [
    `${title}: ${colors ? paintStatus(result.status) : result.status} after ${Math.round(result.durationMs)} ms`,
    ...(output === '' ? [] : output.split('\n').map((line) => `  | ${stripControlChars(line)}`)),
    ...result.metrics.map(
      ({ name, value, unit }) => `  ${stripControlChars(name)} = ${rounded(value)}${stripControlChars(unit)}`,
    ),
    ...Object.entries(result.details).map(
      ([name, value]) => `  ${stripControlChars(name)}: ${rounded(value)}`,
    ),
  ];
}

function rounded(value: unknown): string {
  return typeof value === 'number' ? String(Number(value.toFixed(3))) : stripControlChars(String(value));
}
