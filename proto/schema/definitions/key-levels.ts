/**
 * Says which command level (see `proto/version.ts`) a definition of `rollcall apply` needs. Servers of a
 * lower level could not read the definition, and agents of a lower level would run its checks without the
 * keys that they do not know.
 */
import { isRecord } from '../../encoding/type-guards.ts';

/**
 * The keys and values that were added after release 1.0.0, with the level that has introduced each. `check`
 * stands for a fleet check or a check of a target. For example:
 *
 *     'check.websocket': 2            a new check type
 *     'check.dns_type=HTTPS': 2       a new value of a key
 *     'check.exclude=number': 2       a new type of a value
 *     'targets.from.zone': 2          a new key inside another one
 */
export const keyLevels: Record<string, number> = {
  'notify.timezone': 3,
  'notify.routes.match.site': 3,
  'check.kubernetes': 3,
  'check.kubernetes_grace': 3,
  'check.kubeconfig': 3,
  'check.once_per_site': 3,
  'check.select.site': 3,
  'targets.from.site': 3,
  'targets.from.select.site': 3,
  'notify.warnings_after': 4,
  'notify.receivers.type=apprise': 4,
  'targets.title': 4,
  'cron_jobs.title': 4,
  'check.assert.json.*.above': 4,
  'check.bond': 4,
  'check.replaces_default=host-bonds': 4,
  'notify.receivers.default': 5,
  'check.receivers': 5,
  'targets.receivers': 5,
  'cron_jobs.receivers': 5,
  'check.listeners': 5,
  'check.exclude=number': 5,
  'check.replaces_default=host-listeners': 5,
};

/** Returns the level that a decoded check, target, cron job or `notify` block needs for its own keys. */
export function levelOfKeys(subject: 'check' | 'targets' | 'cron_jobs' | 'notify', decoded: unknown): number {
  let needed = 1;
  for (const [entry, level] of Object.entries(keyLevels)) {
    const [path = '', value] = entry.split('=');
    const found = path.split('.').reduce(valuesOfKey, [{ [subject]: decoded }] as unknown[]);
    if (found.some((each) => value === undefined || each === value || typeof each === value))
      needed = Math.max(needed, level);
  }
  return subject === 'check' && namesNewKind(decoded) ? Math.max(needed, 4) : needed;
}

/** Before level 4, a pattern of a `kubernetes` check could begin with only four kinds. */
function namesNewKind(check: unknown): boolean {
  const patterns = valuesOfKey([check], 'kubernetes');
  const newKind = /^(?!(?:deployment|statefulset|daemonset|cronjob)\/).*\/.*\//;
  return (
    patterns.length > 0 &&
    [...patterns, ...valuesOfKey([check], 'exclude')].some((text) => newKind.test(String(text)))
  );
}

/** Returns the values that these objects have under the key. A list counts as its items, and `*` is any key. */
function valuesOfKey(objects: unknown[], key: string): unknown[] {
  if (key === '*') return objects.filter(isRecord).flatMap(Object.values);
  const values = objects.filter(isRecord).map((object) => object[key]);
  // An older release does not know the key of an empty list either.
  return values.flatMap((value) => (Array.isArray(value) && value.length === 0 ? [value] : (value ?? [])));
}
