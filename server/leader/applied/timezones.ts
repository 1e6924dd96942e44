/**
 * A time of day that names no zone is stored with the zone of the cluster. So a file means the same wherever it
 * is applied, and exports, agents and the web page need no further rule. A stored time never moves by itself:
 * while it is written the same, it keeps its zone, which is UTC if none is stored.
 */
import { isDeepStrictEqual } from 'node:util';
import { ExpectedError } from '../../../proto/errors.ts';
import { abbreviationsIn } from '../../../proto/time/zone-names.ts';
import { formatPath } from '../../../proto/wording/key-path.ts';
import { checksOf, entryOf } from './editor-keys.ts';

export interface Zoned<Value> {
  readonly value: Value;
  /** The zone that a time has kept although the cluster has another one. */
  readonly keptZone?: string | undefined;
}

/** Gives a zone to each of the `entries` that has a time. `stored` are the entries that they replace. */
export function withZones<Entry>(
  entries: readonly Entry[],
  stored: readonly unknown[],
  clusterZone: string,
): Zoned<Entry[]> {
  let keptZone: string | undefined;
  const value = entries.map((entry, at) => {
    const time = timeOf(entry);
    if (time.every((each) => each == null) || zoneOf(entry) !== undefined) return entry;
    const before = [stored[at], ...stored].find((each) => isDeepStrictEqual(timeOf(each), time));
    const timezone = before === undefined ? clusterZone : zoneOf(before);
    if ((timezone ?? 'UTC') !== clusterZone) keptZone = timezone ?? 'UTC';
    return timezone === undefined ? entry : { ...entry, [entryOf(entry, 'timezone')[0]]: timezone };
  });
  return { value, keptZone };
}

/** The same for a fleet check, a cron job, or the checks of a target. */
export function definitionWithZones(given: unknown, stored: unknown, clusterZone: string): Zoned<unknown> {
  const [key, checks] = checksOf(given);
  const isTarget = checks.length > 0;
  const { value, keptZone } = isTarget
    ? withZones(checks, checksOf(stored)[1], clusterZone)
    : withZones([given], [stored], clusterZone);
  return { value: isTarget ? { ...(given as object), [key]: value } : value[0], keptZone };
}

/** Throws BAD_REQUEST if one of these submitted blocks has an abbreviation as a zone. */
export function refuseAbbreviations(blocks: Parameters<typeof abbreviationsIn>[0]): void {
  const [found] = abbreviationsIn(blocks);
  if (found) throw new ExpectedError('BAD_REQUEST', `${formatPath(found.path)}: ${found.message}`);
}

export function keptZoneText(keptZone: string): string {
  return `keeps the time zone ${keptZone}, with which it was stored, although the cluster has another one: write the \`timezone\` that you mean`;
}

function timeOf(entry: unknown): unknown[] {
  return ['cron', 'hours', 'weekdays'].map((key) => entryOf(entry, key)[1]);
}

function zoneOf(entry: unknown): string | undefined {
  return (entryOf(entry, 'timezone')[1] ?? undefined) as string | undefined;
}
