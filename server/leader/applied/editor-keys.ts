/**
 * The keys of a check that an editor may use: the neutral ones, and the `editorKeys` of the check types. Any
 * other key is refused and hidden, so a new key is closed to editors until somebody adds it.
 */

import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { checkTypeSchemas } from '../../../proto/schema/definitions/check-types.ts';

/**
 *     neutral   changes neither the request nor what the result reveals of the response
 *     public    part of the request, and no secret
 *     secret    part of the request, and can contain a secret
 */
type KeyClass = 'neutral' | 'public' | 'secret';

const neutralKeys = `id name notes labels depends_on interval timeout retry_interval recovery_interval
  recovery_interval_max cron timezone success_before_passing failures_before_warning
  failures_before_critical stale_after start_period warning critical allow_silence`.split(/\s+/);

/** Gives all spellings of a key the same form, such as `TLSSkipVerify` and `tls_skip_verify`. */
export function folded(key: string): string {
  return key.toLowerCase().replaceAll('_', '');
}

// `secret` is last, so that it applies to a key that two types class differently.
const classes = new Map<string, KeyClass>([
  ...neutralKeys.map((key) => [folded(key), 'neutral'] as const),
  ...(['public', 'secret'] as const).flatMap((name) =>
    checkTypeSchemas
      .flatMap(({ editorKeys }): readonly string[] => editorKeys?.[name] ?? [])
      .map((key) => [folded(key), name] as const),
  ),
]);

/** Returns undefined if only an operator may use the key with this value. */
export function classOf(key: string, value: unknown): KeyClass | undefined {
  return folded(key) === 'proxy' && value === 'none' ? 'public' : classes.get(folded(key));
}

/** Returns the entries of an object without those that are null, which the parser ignores too. */
export function entriesOf(value: unknown): Array<[key: string, value: unknown]> {
  return isRecord(value) ? Object.entries(value).filter(([, item]) => item !== null) : [];
}

/** Finds the key `name` in any spelling. */
export function entryOf(value: unknown, name: string): [key: string, value: unknown] {
  const wanted = folded(name);
  if (isRecord(value))
    for (const key of Object.keys(value))
      if (value[key] !== null && (key === name || folded(key) === wanted)) return [key, value[key]];
  return [name, undefined];
}

/** Returns the checks of a target as they were written, and the spelling of their key. */
export function checksOf(target: unknown): [key: string, checks: unknown[]] {
  const [key, checks] = entryOf(target, 'checks');
  return [key, Array.isArray(checks) ? checks : []];
}
