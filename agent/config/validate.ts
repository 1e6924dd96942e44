/**
 * Validates the settings of one source, such as a file or the flags, and converts zod's issues to errors with
 * a file position.
 */
import type { z } from 'zod';
import { abbreviationsIn } from '../../proto/time/zone-names.ts';
import { explainUnknownKey } from '../../proto/wording/unknown-key.ts';
import type { Problems } from './problems.ts';
import { fileSchema, keysAt } from './schema.ts';
import { consulKeysOf, isConsulKey } from './settings/consul-keys.ts';
import { oldTlsKeys } from './settings/old-tls-keys.ts';
import { hasUnresolvedRef } from './sources/env-and-file-refs.ts';
import {
  formatPath,
  type Path,
  pathInFile,
  placeOfKey,
  placeOfValue,
  plainAt,
  type SourceObject,
  toPlain,
  valueAt,
  without,
} from './sources/source-tree.ts';

/**
 * Reports invalid settings and returns the tree without them, so that later rules can be checked in the same
 * pass. Keys that only Consul has are removed silently, because `reportConsulKeys` reports them. Values for
 * which `isUnknown` returns true are not reported, because their real value is filled in later.
 */
export function validateSettings(
  settings: SourceObject,
  problems: Problems,
  isUnknown = hasUnresolvedRef,
): SourceObject {
  const result = fileSchema.safeParse(toPlain(settings));
  const wrong: Path[] = [];
  for (const issue of result.error?.issues ?? []) {
    const path = issue.path as Path;
    if (issue.code === 'unrecognized_keys') {
      for (const key of issue.keys) {
        reportUnknownKey([...path, key], settings, problems);
        wrong.push([...path, key]);
      }
    } else {
      const value = valueAt(settings, path);
      if (!isUnknown(value)) {
        problems.error(placeOfValue(settings, path), pathInFile(value, path), describe(issue));
      }
      wrong.push(path);
    }
  }
  const valid = without(settings, wrong);
  const blocks = { notify: plainAt(valid, ['notify']), status_page: plainAt(valid, ['status_page']) };
  for (const { path, message } of abbreviationsIn(blocks))
    problems.refusal(placeOfValue(valid, path), pathInFile(valueAt(valid, path), path), message);
  return valid;
}

function reportUnknownKey(path: Path, settings: SourceObject, problems: Problems): void {
  const block = path.slice(0, -1);
  const key = String(path.at(-1));
  const group = formatPath(block);
  if (isConsulKey(group, key)) return;
  const old = block.length === 0 ? oldTlsKeys : [];
  // Never suggest the unknown key itself. It can be among the known keys, because the list for a notification
  // receiver contains the keys of all receiver types.
  const own = (keysAt(block) ?? []).filter((name) => name !== key);
  const known = [...own, ...consulKeysOf(group), ...old];
  const { message, suggestion } = explainUnknownKey(key, known);
  problems.error(placeOfKey(settings, path), path, message, suggestion);
}

const typeNames: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'a map',
  record: 'a map',
};

/**
 * Converts a zod issue to a message that starts with the requirement ("must be …") and does not name the key.
 */
export function describe(issue: z.core.$ZodIssue): string {
  switch (issue.code) {
    case 'invalid_type':
      if (!issue.message.startsWith('Invalid input')) return issue.message;
      return `must be ${typeNames[issue.expected] ?? issue.expected}${received(issue)}`;
    case 'invalid_value':
      return `must be one of ${issue.values.map(String).join(', ')}`;
    case 'too_small':
      if (issue.origin === 'string') return 'must not be empty';
      return `must be at least ${issue.minimum}`;
    case 'too_big':
      return `must be at most ${issue.maximum}`;
    default:
      return issue.message;
  }
}

/**
 * Returns a suffix such as ", not a number" for the type that was found. Zod reports that type only in its
 * message text.
 */
function received(issue: z.core.$ZodIssueInvalidType): string {
  const found = /received (\w+)$/.exec(issue.message)?.[1];
  if (found === undefined) return '';
  const needsQuotes = issue.expected === 'string' && (found === 'number' || found === 'boolean');
  return `, not ${typeNames[found] ?? found}${needsQuotes ? ' (put it in quotes)' : ''}`;
}
