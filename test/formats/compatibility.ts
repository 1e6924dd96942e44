/**
 * Finds the changes of formats that would break an upgrade from the previous release, or going back to it.
 */
import { commandLevels } from '../../proto/version.ts';
import type { Description } from './describe.ts';

export interface Difference {
  readonly format: string;
  readonly line: string;
  readonly isAdded: boolean;
}

export function differences(before: Description, after: Description): Difference[] {
  const onlyIn = (one: Description, other: Description, isAdded: boolean) =>
    [...one].flatMap(([format, lines]) => {
      const others = new Set(other.get(format));
      return lines.filter((line) => !others.has(line)).map((line) => ({ format, line, isAdded }));
    });
  return [...onlyIn(before, after, false), ...onlyIn(after, before, true)];
}

/** Returns a line such as `RPC method status: + .result.level?: number`. */
export function formatDifference({ format, line, isAdded }: Difference): string {
  return `${format}: ${isAdded ? '+' : '-'} ${line}`;
}

/**
 * Returns each incompatible difference, followed by advice in parentheses. `keyLevels` are those of the newer
 * release.
 */
export function incompatibilities(
  before: Description,
  after: Description,
  keyLevels: Readonly<Record<string, number>>,
): string[] {
  const [oldLevel, newLevel] = [before, after].map((each) => Number(each.get('command level')![0])) as [
    number,
    number,
  ];
  const isNewLevel = (level: number) => level > oldLevel && level <= newLevel;

  function adviceFor({ format, line, isAdded }: Difference): string | null {
    if (format === 'command level') return newLevel < oldLevel ? 'the command level must not fall' : null;
    const level = /^level = (\d+)$/.exec(line)?.[1];
    // Every supported cluster has the previous level, so the levels up to it mean the same.
    if (Number(level) <= commandLevels.previous && before.has(format) && after.has(format)) return null;
    if (!isAdded) return 'the previous release still writes or expects this: keep it';
    const oldLines = before.get(format);
    const isEntry = format.startsWith('Raft ') && format !== 'Raft message';
    if (isEntry && oldLines === undefined) {
      return level === undefined || isNewLevel(Number(level))
        ? null
        : `give it level ${oldLevel + 1}, and raise commandLevels.supported`;
    }
    if (format.startsWith('definition ')) {
      const names = namesInKeyLevels(format.slice('definition '.length), line);
      if (!names.some((name) => isNewLevel(keyLevels[name] ?? 0)))
        return `add it to keyLevels with level ${oldLevel + 1}, and raise commandLevels.supported`;
    }
    if ((isEntry || format.startsWith('snapshot record ')) && newLevel === oldLevel)
      return 'old servers could not read it: raise commandLevels.supported, and write it only at that level';
    return isNewRequiredKey(line, oldLines ?? [])
      ? 'the previous release does not write this key: make it optional'
      : null;
  }

  return differences(before, after).flatMap((difference) => {
    const advice = adviceFor(difference);
    return advice === null ? [] : [`${formatDifference(difference)} (${advice})`];
  });
}

/** Whether the line adds a key that cannot be missing to an object that existed before. */
function isNewRequiredKey(line: string, oldLines: readonly string[]): boolean {
  const [, parent, key] = /^(\S*)\.(\w+): /.exec(line) ?? [];
  if (key === undefined || !oldLines.includes(`${parent}: object`)) return false;
  return !oldLines.some((old) => old.startsWith(`${parent}.${key}: `));
}

/**
 * The entries of `keyLevels` that would cover a line: `.a?.b[]: "x"` of `check` gives `check.a`, `check.a.b`
 * and `check.a.b=x`.
 */
function namesInKeyLevels(subject: string, line: string): string[] {
  const [, path = '', value = ''] = /^(\S*): "?(.*?)"?$/.exec(line) ?? [];
  const keys = [subject, ...(path.match(/(?<=\.)[\w*]+/g) ?? [])];
  return [...keys.map((_, at) => keys.slice(0, at + 1).join('.')).slice(1), `${keys.join('.')}=${value}`];
}
