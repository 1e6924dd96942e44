/** Prints the result of a check. */
import type { ItemResult } from '../../../checks/types/check-type.ts';
import { plainDisplay, plainLines, stripControlChars } from '../terminal.ts';
import { paintStatus } from './colors.ts';

export interface ShownResult {
  readonly status: string;
  readonly output: string;
  readonly metrics: ReadonlyArray<{ readonly name: string; readonly value: number; readonly unit: string }>;
  readonly details: Readonly<Record<string, unknown>>;
  readonly durationMs: number;
  /** The mounts, units or containers that the pattern of the check found. */
  readonly items?: readonly Pick<ItemResult, 'name' | 'status' | 'output'>[] | undefined;
}

/**
 * Formats a check result as lines. The first line has the status. Output, metrics, details and items follow,
 * indented.
 */
export function checkResultLines(title: string, result: ShownResult, { colors } = plainDisplay): string[] {
  const output = result.output.trimEnd();
  return [
    `${title}: ${colors ? paintStatus(result.status) : result.status} after ${Math.round(result.durationMs)} ms`,
    ...(output === '' ? [] : plainLines(output).map((line) => `  | ${line}`)),
    ...result.metrics.map(
      ({ name, value, unit }) => `  ${stripControlChars(name)} = ${rounded(value)}${stripControlChars(unit)}`,
    ),
    ...Object.entries(result.details).map(
      ([name, value]) => `  ${stripControlChars(name)}: ${rounded(value)}`,
    ),
    ...itemLines(result.items ?? [], colors),
  ];
}

/**
 * Returns the lines of each item. Failing items come last, where they are still visible after a long list.
 */
function itemLines(items: NonNullable<ShownResult['items']>, colors: boolean): string[] {
  const indent = ' '.repeat('critical'.length);
  return (['passing', 'warning', 'critical'] as const).flatMap((status) => {
    const label = `${colors ? paintStatus(status) : status}${' '.repeat('critical'.length - status.length)}`;
    return items
      .filter((item) => item.status === status)
      .flatMap(({ name, output }) =>
        plainLines((output.includes(name) ? output : `${name}: ${output}`).trimEnd()).map(
          (line, index) => `  ${index === 0 ? label : indent}  ${line}`,
        ),
      );
  });
}

/** Whether a result and all items that its pattern found are passing. */
export function isAllPassing({ status, items = [] }: Pick<ShownResult, 'status' | 'items'>): boolean {
  return status === 'passing' && items.every((item) => item.status === 'passing');
}

function rounded(value: unknown): string {
  return typeof value === 'number' ? String(Number(value.toFixed(3))) : stripControlChars(String(value));
}
