/** The differences between two versions of a definition, as text. */
import { isRecord } from '../../../proto/encoding/type-guards.ts';

type Hide = (value: unknown) => unknown;

/** One line for each value that differs: `    checks[0].interval: 30s → 1m`. */
export function differences(before: unknown, after: unknown, path: string, hide: Hide): string[] {
  if (Array.isArray(before) && Array.isArray(after)) {
    const length = Math.max(before.length, after.length);
    return Array.from({ length }, (_, at) =>
      differences(before[at], after[at], `${path}[${at}]`, hide),
    ).flat();
  }
  if (isRecord(before) && isRecord(after)) {
    const keys = new Set([...Object.keys(before), ...Object.keys(after)]);
    return [...keys].flatMap((key) =>
      differences(before[key], after[key], path === '' ? key : `${path}.${key}`, hide),
    );
  }
  return JSON.stringify(before) === JSON.stringify(after)
    ? []
    : [`    ${path}: ${shown(before, hide)} → ${shown(after, hide)}`];
}

function shown(value: unknown, hide: Hide): string {
  if (value === undefined) return '(none)';
  return typeof value === 'string' ? String(hide(value)) : JSON.stringify(hide(value));
}
