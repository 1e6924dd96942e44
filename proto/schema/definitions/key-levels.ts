/**
 * Says which command level (see `proto/version.ts`) a definition of `rollcall apply` needs. Servers of a
 * lower level could not read the definition, and agents of a lower level would run its checks without the
 * keys that they do not know.
 */

import { isRecord } from '../../encoding/type-guards.ts';
import { definedTypeNames, factsOf } from '../check-type-table.ts';

/**
 * The keys and values that the previous release lacks, with the level that has introduced each. `check`
 * stands for a fleet check or a check of a target. For example:
 *
 *     'check.dns_class': 9            a new key
 *     'check.dns_type=HTTPS': 9       a new value of a key
 *     'check.exclude=number': 9       a new type of a value
 *     'targets.from.zone': 9          a new key inside another one
 */
export const keyLevels: Record<string, number> = {
  'check.trust_redirects': 9,
  'check.send': 9,
  'check.expect': 9,
  'check.ip_version': 9,
  'check.assert.body_regex': 9,
  'check.assert.body_not_regex': 9,
  'check.assert.url': 9,
};

// The key that selects a new check type has the name of the type.
for (const type of definedTypeNames) {
  const { level } = factsOf(type);
  if (level !== undefined) keyLevels[`check.${type}`] = level;
}

/** Returns the level that a decoded check, target, cron job or `notify` block needs for its own keys, or 0. */
export function levelOfKeys(subject: 'check' | 'targets' | 'cron_jobs' | 'notify', decoded: unknown): number {
  let needed = 0;
  const written = new Set([decoded].flat().flatMap((each) => (isRecord(each) ? Object.keys(each) : [])));
  for (const [entry, level] of Object.entries(keyLevels)) {
    const { keys, value } = partsOf(entry);
    if (keys[0] !== subject || !written.has(keys[1]!)) continue;
    const found = keys.reduce(valuesOfKey, [{ [subject]: decoded }] as unknown[]);
    if (found.some((each) => value === undefined || each === value || typeof each === value))
      needed = Math.max(needed, level);
  }
  return needed;
}

const knownParts = new Map<string, { keys: string[]; value: string | undefined }>();

function partsOf(entry: string): { keys: string[]; value: string | undefined } {
  return knownParts.getOrInsertComputed(entry, () => {
    const [path = '', value] = entry.split('=');
    return { keys: path.split('.'), value };
  });
}

/** Returns the values that these objects have under the key. A list counts as its items. */
function valuesOfKey(objects: unknown[], key: string): unknown[] {
  const values = objects.filter(isRecord).map((object) => object[key]);
  // An older release does not know the key of an empty list either.
  return values.flatMap((value) => (Array.isArray(value) && value.length === 0 ? [value] : (value ?? [])));
}
