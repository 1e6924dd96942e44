/**
 * Prepares the time zones of what is submitted. A time is stored as it is written, with two exceptions, in which
 * it gets a zone. A time from before the upgrade keeps the zone that it has, until its time or zone is edited.
 * And until the upgrade is finalized, a new time gets the zone of the cluster, as the previous release expects.
 */
import { isDeepStrictEqual } from 'node:util';
import { ExpectedError } from '../../../proto/errors.ts';
import { abbreviationsIn } from '../../../proto/time/zone-names.ts';
import { formatPath } from '../../../proto/wording/key-path.ts';
import {
  fieldOf,
  keptZoneKey,
  mapScheduled,
  storesUnwrittenZones,
  timeOf,
  writtenZoneOf,
  type ZonesState,
} from '../../state/fsm/applied/zones.ts';
import { type RuledState, ruleOf } from '../../state/fsm/former-rules.ts';

export interface Zoning {
  readonly state: Readonly<ZonesState & RuledState>;
  /** See `keptZoneKey`. */
  readonly owner: string;
  readonly clusterZone: string;
}

export interface Zoned<Value> {
  readonly value: Value;
  /** Whether a time is left without a zone, and so follows the cluster. */
  readonly follows?: boolean;
  /** The zone that a time has kept although the cluster has another one. */
  readonly keptZone?: string | undefined;
}

/** Returns the zone to store with a time that names none. `before` is the stored entry with the same time. */
export function zoneToStore(before: unknown, { state, owner, clusterZone }: Zoning): string | undefined {
  if (!ruleOf(state, storesUnwrittenZones)())
    return before === undefined ? clusterZone : writtenZoneOf(before);
  return state.keptZones.has(keptZoneKey(owner, before)) ? writtenZoneOf(before) : undefined;
}

/** Prepares routes, checks or a cron job. `stored` are the entries that they replace. */
export function withZones<Entry>(
  entries: readonly Entry[],
  stored: readonly unknown[],
  zoning: Zoning,
): Zoned<Entry[]> {
  const isUnwritten = (entry: Entry) => timeOf(entry) !== '' && writtenZoneOf(entry) === undefined;
  if (!entries.some(isUnwritten)) return { value: [...entries] };
  const counterparts = counterpartsOf(entries, stored);
  const value = entries.map((entry, at) => {
    const timezone = isUnwritten(entry) && zoneToStore(counterparts[at], zoning);
    return timezone ? { ...entry, [fieldOf(entry, 'timezone')[0]]: timezone } : entry;
  });
  const follows = ruleOf(zoning.state, storesUnwrittenZones)() && value.some(isUnwritten);
  const keptZone = value
    .filter((_, at) => isUnwritten(entries[at]!))
    .map((entry) => writtenZoneOf(entry) ?? (follows ? zoning.clusterZone : 'UTC'))
    .find((timezone) => timezone !== zoning.clusterZone);
  return { value, follows, keptZone };
}

/** The same for a fleet check, a cron job, or the checks of a target. */
export function definitionWithZones(given: unknown, stored: unknown, zoning: Zoning): Zoned<unknown> {
  const [, checks = [stored]] = fieldOf(stored, 'checks');
  let zoned: Zoned<unknown[]> | undefined;
  const value = mapScheduled(given, (entries) => {
    zoned = withZones(entries, checks as unknown[], zoning);
    return zoned.value;
  });
  return { ...zoned, value };
}

const withoutZone = (entry: unknown) => ({ ...Object(entry), [fieldOf(entry, 'timezone')[0]]: null });

/** What two versions of an entry have in common, from the most to the least certain. */
const likenesses: ReadonlyArray<(entry: unknown) => unknown> = [
  (entry) => entry,
  withoutZone,
  (entry) => [timeOf(entry), writtenZoneOf(entry)],
  timeOf,
];

/** Routes have no names, and several may have the same hours. No stored entry passes its zone to two entries. */
function counterpartsOf(entries: readonly unknown[], stored: readonly unknown[]): unknown[] {
  const left = new Set(stored);
  const found: unknown[] = [];
  for (const keyOf of likenesses) {
    for (const [at, entry] of entries.entries()) {
      const key = keyOf(entry);
      found[at] ??= left.values().find((each) => isDeepStrictEqual(keyOf(each), key));
      left.delete(found[at]);
    }
  }
  return found;
}

/** Throws BAD_REQUEST if one of these submitted blocks has an abbreviation as a zone. */
export function refuseAbbreviations(blocks: Parameters<typeof abbreviationsIn>[0]): void {
  const [found] = abbreviationsIn(blocks);
  if (found) throw new ExpectedError('BAD_REQUEST', `${formatPath(found.path)}: ${found.message}`);
}

export function keptZoneText(keptZone: string): string {
  return `keeps the time zone ${keptZone}, with which it was stored before the upgrade, although the cluster has another one: write the \`timezone\` that you mean`;
}
