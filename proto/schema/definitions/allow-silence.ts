/**
 * `allow_silence: true` lets a person submit a `udp` check without `expect`. It changes nothing about the check, so
 * the servers do not store it, and it needs no command level. Whatever returns a stored definition in order that
 * it is submitted again adds the key.
 */
import { isRecord } from '../../encoding/type-guards.ts';
import { normalizeKey } from '../../wording/suggest.ts';
import { keyLevels } from './key-levels.ts';

type Entries = Array<[key: string, value: unknown]>;

/** Whether servers at this level refuse `udp` without `expect` and without the key. Below it, `expect` is no option. */
export function needsAllowSilence(level: number): boolean {
  return level >= keyLevels['check.expect']!;
}

/** Returns a fleet check or a target as the servers store it. */
export function withoutAllowSilence(definition: unknown): unknown {
  return mapUdpChecks(definition, (entries) => entries.filter(([key]) => !isKey(key, 'allow_silence')));
}

/** Returns a stored fleet check or target as a person would write it. */
export function withAllowSilence(definition: unknown): unknown {
  return mapUdpChecks(definition, (entries) =>
    has(entries, 'expect')
      ? entries
      : entries.flatMap(
          (entry): Entries => (isKey(entry[0], 'udp') ? [entry, ['allow_silence', true]] : [entry]),
        ),
  );
}

function mapUdpChecks(definition: unknown, change: (entries: Entries) => Entries): unknown {
  const ofCheck = (check: unknown) =>
    isRecord(check) && isUdp(Object.entries(check))
      ? Object.fromEntries(change(Object.entries(check)))
      : check;
  if (!isRecord(definition)) return definition;
  const [key, checks] = Object.entries(definition).find(([each]) => isKey(each, 'checks')) ?? [];
  return key !== undefined && Array.isArray(checks)
    ? { ...definition, [key]: checks.map(ofCheck) }
    : ofCheck(definition);
}

/** If a check has the keys of several types, these come before `udp`. */
const earlierTypeKeys = ['docker_container_id', 'args', 'grpc', 'http', 'tcp'];

function isUdp(entries: Entries): boolean {
  return has(entries, 'udp') && !earlierTypeKeys.some((name) => has(entries, name));
}

function has(entries: Entries, name: string): boolean {
  return entries.some(([key, value]) => isKey(key, name) && String(value ?? '') !== '');
}

function isKey(key: string, name: string): boolean {
  return normalizeKey(key) === normalizeKey(name);
}
