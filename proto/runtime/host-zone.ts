/**
 * Finds the time zone of this host. Node.js goes by the name of the link `/etc/localtime` and not by its content,
 * and knows neither paths nor most rules in `TZ`. So it reports UTC on hosts whose `date` shows another time.
 */
import { readFileSync, readlinkSync } from 'node:fs';
import { type ClockRules, parseClockRule, parseZoneFile } from '../time/clock-rules.ts';
import { TimeZone } from '../time/time-zone.ts';
import { abbreviationError, wellKnownZones } from '../time/zone-names.ts';

export interface HostZone {
  readonly name: string;
  /** Set if the host does not give this name itself. It is a sentence that says how the name was chosen. */
  readonly doubt?: string;
}

export const hostZoneAdvice =
  'Set TZ to the name of the zone, as in TZ=Europe/Berlin. To choose the zone of the cluster, set notify.timezone.';

/** Both functions throw if they cannot read the path. */
export interface ZoneFiles {
  read(path: string): Buffer;
  linkOf(path: string): string;
}

const realFiles: ZoneFiles = { read: (path) => readFileSync(path), linkOf: (path) => readlinkSync(path) };
const found = new Map<string | undefined, HostZone>();

/** `tz` is the value of the variable `TZ`. */
export function hostZone(tz = process.env.TZ): HostZone {
  return found.getOrInsertComputed(tz, () => findHostZone(tz, realFiles, Date.now()));
}

export function findHostZone(tz: string | undefined, files: ZoneFiles, nowWallMs: number): HostZone {
  const given = tz?.replace(/^:/, '') ?? '/etc/localtime';
  if (given === '') return { name: 'UTC' };
  // A name holds even on a host that has no file for it, such as a small container.
  const written = given.startsWith('/') ? null : nameIn(given);
  if (written !== null) return { name: written };
  const path = given.startsWith('/') ? given : `/usr/share/zoneinfo/${given}`;
  const file = orNull(() => files.read(path));
  if (file === null && tz === undefined) return { name: 'UTC' };
  const rules = file === null ? parseClockRule(given) : parseZoneFile(file);
  const source = tz === undefined ? path : `TZ=${tz}`;
  if (rules === null)
    return { name: 'UTC', doubt: `${source} is not a time zone, so rollcall uses UTC for this host.` };
  const year = new Date(nowWallMs).getUTCFullYear();
  // A mount can replace the file to which the link leads, so a name counts only if the times agree. Future
  // times do not count, because the host and Node.js learn of a new law at different times.
  const past = momentsIn(rules, year - 1, year).filter((wallMs) => wallMs < nowWallMs);
  const named = [orNull(() => files.linkOf(path)), path, orNull(() => `${files.read('/etc/timezone')}`)]
    .flatMap((text) => nameIn(text?.trim() ?? '') ?? [])
    .find((name) => agrees(name, rules, [...past, nowWallMs]));
  if (named !== undefined) return { name: named };
  const coming = [nowWallMs, ...momentsIn(rules, year, year + 1).filter((wallMs) => wallMs > nowWallMs)];
  if (coming.every((wallMs) => rules.offsetMs(wallMs) === 0)) return { name: 'UTC' };
  // Many zones have the same times today. A file also has their history, in which they differ.
  const history = file === null ? [] : momentsIn(rules, 1970, year);
  const alike = zoneWith(rules, [...coming, ...history]) ?? zoneWith(rules, coming);
  const name = alike ?? offsetName(rules.offsetMs(nowWallMs));
  const choice = alike ? 'which has the same times' : 'which is its offset today';
  return { name, doubt: `${source} does not name its time zone, so rollcall uses ${name}, ${choice}.` };
}

function orNull<Value>(read: () => Value): Value | null {
  try {
    return read();
  } catch {
    return null;
  }
}

/** Returns the zone that a text such as `Europe/Berlin` or `/usr/share/zoneinfo/Europe/Berlin` names, or null. */
function nameIn(text: string): string | null {
  const name = text.replace(/^(?:.*\/zoneinfo[^/]*\/)?(?:posix\/|right\/)?/, '');
  if (/^(?:Etc\/)?(?:UTC|UCT|GMT|Universal|Zulu)$/.test(name)) return 'UTC';
  return /^[a-z]/i.test(name) && abbreviationError(name) === null && TimeZone.named(name) ? name : null;
}

/** Returns the moments at which to compare two zones: in each season, and around each change of the clocks. */
function momentsIn(rules: ClockRules, firstYear: number, lastYear: number): number[] {
  return Array.from({ length: lastYear - firstYear + 1 }, (_, at) => firstYear + at).flatMap((year) => [
    ...[0, 3, 6, 9].map((month) => Date.UTC(year, month, 15)),
    ...rules.changesIn(year).flatMap((wallMs) => [wallMs - 1_000, wallMs]),
  ]);
}

function agrees(name: string, rules: ClockRules, moments: readonly number[]): boolean {
  const zone = TimeZone.named(name);
  return moments.every((wallMs) => zone?.offsetMs(wallMs) === rules.offsetMs(wallMs));
}

function zoneWith(rules: ClockRules, moments: readonly number[]): string | undefined {
  const fits = (name: string) => agrees(name, rules, moments);
  return wellKnownZones.find(fits) ?? Intl.supportedValuesOf('timeZone').find(fits);
}

/** Such as `+01:30`. */
function offsetName(offsetMs: number): string {
  return `${offsetMs < 0 ? '-' : '+'}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
}
