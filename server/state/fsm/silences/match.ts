/** Which silence applies to an alert at a given time. */

import { ownValue } from '../../../../proto/encoding/type-guards.ts';
import { matchesGlob } from '../../../../proto/parse/glob.ts';
import { indexRules, type Selector } from '../../../../proto/parse/pattern-index.ts';
import { clockSetMs, serfHealth } from '../../../../proto/schema/constants.ts';
import type { ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import type { Silence, SilenceMatch, SilenceStatus } from '../../../../proto/schema/rpc/silences.ts';
import { clockChangeMsMax, type NextTime, parseStoredCron } from '../../../../proto/time/cron.ts';
import { TimeZone } from '../../../../proto/time/time-zone.ts';
import { checkPattern, namesForPatterns } from '../../../../proto/wording/plain-words.ts';

/**
 * The properties of a node or check against which a silence's patterns are matched. Names that do not apply
 * are ''.
 */
export type Subject = Omit<ProblemSubject, 'datacenter' | 'meta' | 'nodes'> & {
  /** Default: `ownersOfItem`. */
  readonly owners?: readonly string[];
};

/** Whether the silence is for this subject, at whatever time. */
export function covers({ host, match }: Silence, subject: Subject): boolean {
  return (host === undefined || host === subject.node) && matchesSubject(match, subject);
}

const selectors = new WeakMap<SilenceMatch, ReadonlyArray<Selector<Subject>>>();
const indexes = new WeakMap<ReadonlyMap<string, Silence>, (subject: Subject) => Silence[]>();

/** Returns the silences that are for this subject, oldest first. */
export function silencesFor(silences: ReadonlyMap<string, Silence>, subject: Subject): Silence[] {
  if (!indexes.has(silences))
    indexes.set(
      silences,
      indexRules([...silences.values()], ({ match }) => selectorsOf(match)),
    );
  return indexes.get(silences)!(subject).filter((silence) => covers(silence, subject));
}

export function matchesSubject(match: SilenceMatch, subject: Subject): boolean {
  return selectorsOf(match).every(({ patterns, valuesOf }) => matchesOne(patterns[0]!, valuesOf(subject)));
}

/** Whether a silence can be for anything on this node, which belongs to `site`. */
export function matchesNode(match: SilenceMatch, node: string, site: string): boolean {
  return matchesOne(match.node, [node, site]);
}

/** A silence covers all that belongs to a site if it names that site as its node or in the label `site`. */
function selectorsOf(match: SilenceMatch): ReadonlyArray<Selector<Subject>> {
  if (selectors.has(match)) return selectors.get(match)!;
  const check = match.check && checkPattern(match.check);
  const all: Array<[string, string, Selector<Subject>['valuesOf']]> = [
    ['node', match.node, ({ node, site = '' }) => [node, site]],
    ['service', match.service, ({ service, serviceName }) => [service, serviceName]],
    check === serfHealth ? ['host', check, namesWithHost] : ['check', check, checkNames],
    ['tag', match.tag, ({ tags }) => tags],
  ];
  for (const [name, pattern] of Object.entries(match.labels))
    all.push([
      `labels.${name}`,
      pattern,
      ({ labels, site }) => [ownValue(labels, name) ?? '', (name === 'site' && site) || ''],
    ]);
  const given = all.flatMap(([field, pattern, valuesOf]) =>
    pattern === '' ? [] : { field, patterns: [pattern], valuesOf },
  );
  selectors.set(match, given);
  return given;
}

function checkNames(subject: Subject): string[] {
  return namesForPatterns(subject, subject.owners);
}

/** A failed host has no check in its subject. It matches only the whole name of its built-in check, and no wildcard. */
function namesWithHost(subject: Subject): string[] {
  if (subject.check !== '') return checkNames(subject);
  return subject.service === '' && subject.serviceName === '' ? [serfHealth] : [];
}

/**
 * Whether the pattern matches any of the names. An empty pattern matches everything. Any other pattern, even
 * `*`, needs a name that is not empty.
 */
function matchesOne(pattern: string, names: readonly string[]): boolean {
  return pattern === '' || names.some((name) => name !== '' && matchesGlob(pattern, name));
}

/**
 * Returns when the silence ends, in Unix milliseconds, if it is active at `nowWallMs`; otherwise null. A stop
 * of all servers does not count toward the silence while the length of that stop is unconfirmed
 * (`../unconfirmed-stop.ts`).
 */
export function activeUntil(silence: Silence, nowWallMs: number): number | null {
  const { bootStop } = silence;
  const endWallMs = scheduledUntil(silence, nowWallMs);
  if (bootStop === undefined || nowWallMs >= bootStop.untilWallMs + clockSetMs) return endWallMs;
  const leftMs = (scheduledUntil(silence, bootStop.fromWallMs) ?? -Infinity) - bootStop.fromWallMs;
  const heldWallMs = bootStop.untilWallMs + Math.min(leftMs, clockSetMs);
  return heldWallMs > (endWallMs ?? nowWallMs) ? heldWallMs : endWallMs;
}

function scheduledUntil(silence: Silence, nowWallMs: number): number | null {
  return occurrenceAt(silence, nowWallMs)?.untilWallMs ?? null;
}

interface Occurrence {
  readonly fromWallMs: number;
  readonly untilWallMs: number;
}

/** Returns the time in which the silence is active now, or else will be active next. Null if it is over. */
export function upcomingOccurrence(silence: Silence, nowWallMs: number): Occurrence | null {
  return (
    occurrenceAt(silence, nowWallMs) ?? occurrenceAt(silence, nextStart(silence, nowWallMs) ?? nowWallMs)
  );
}

function occurrenceAt(silence: Silence, nowWallMs: number): Occurrence | null {
  const { startWallMs, durationMs, recurring } = silence;
  if (nowWallMs < startWallMs) return null;
  if (recurring === null)
    return nowWallMs < startWallMs + durationMs
      ? { fromWallMs: startWallMs, untilWallMs: startWallMs + durationMs }
      : null;
  // Maintenance ends at the same local time in a night in which the clocks change.
  const zone = silence.isMaintenance ? TimeZone.named(recurring.timezone) : null;
  const setBackMs = (from: number, until: number) => (zone ? zone.offsetMs(from) - zone.offsetMs(until) : 0);
  const longestMs = durationMs + Math.max(0, setBackMs(nowWallMs - durationMs - clockChangeMsMax, nowWallMs));
  // Find the first occurrence that has begun and has not ended yet.
  const next = nextOf(silence);
  let begunWallMs = next(Math.max(startWallMs - 1_000, nowWallMs - longestMs));
  while (
    begunWallMs !== null &&
    begunWallMs <= nowWallMs &&
    begunWallMs < (recurring.endWallMs ?? Infinity)
  ) {
    const elapsedWallMs = begunWallMs + durationMs;
    const localWallMs = elapsedWallMs + setBackMs(begunWallMs, elapsedWallMs);
    // If the clocks skip the local time of the end, as for 01:00 to 02:00 in spring, the full length counts.
    const endWallMs = setBackMs(localWallMs, elapsedWallMs) < 0 ? elapsedWallMs : localWallMs;
    if (endWallMs > nowWallMs) return { fromWallMs: begunWallMs, untilWallMs: endWallMs };
    begunWallMs = next(begunWallMs);
  }
  return null;
}

export function statusOf(silence: Silence, nowWallMs: number): SilenceStatus {
  return {
    ...silence,
    activeUntilWallMs: activeUntil(silence, nowWallMs),
    nextWallMs: nextStart(silence, nowWallMs),
  };
}

function nextStart(silence: Silence, nowWallMs: number): number | null {
  const { startWallMs, recurring } = silence;
  if (recurring === null) return startWallMs > nowWallMs ? startWallMs : null;
  const next = nextOf(silence)(Math.max(startWallMs - 1_000, nowWallMs));
  return next !== null && next < (recurring.endWallMs ?? Infinity) ? next : null;
}

/**
 * Caches which recurring silences are active. The cron expressions are evaluated again only when a silence
 * begins or ends.
 */
export class RecurringSilences {
  #known: ReadonlyMap<string, Silence> | null = null;
  #fromWallMs = 0;
  #untilWallMs = 0;
  #ids: readonly string[] = [];

  /**
   * Returns the ids of the recurring silences that are active at `nowWallMs`. When the silences change, the
   * caller must pass a new map, or the cache is not refreshed.
   */
  at(silences: ReadonlyMap<string, Silence>, nowWallMs: number): readonly string[] {
    if (silences !== this.#known || nowWallMs < this.#fromWallMs || nowWallMs >= this.#untilWallMs) {
      const recurring = [...silences.values()].filter((silence) => silence.recurring !== null);
      const all = recurring.map((silence) => statusOf(silence, nowWallMs));
      this.#known = silences;
      this.#fromWallMs = nowWallMs;
      this.#untilWallMs = Math.min(
        ...all.map(({ activeUntilWallMs, nextWallMs }) => activeUntilWallMs ?? nextWallMs ?? Infinity),
      );
      this.#ids = all.filter(({ activeUntilWallMs }) => activeUntilWallMs !== null).map(({ id }) => id);
    }
    return this.#ids;
  }
}

const never: NextTime = () => null;
/** Cache of the parsed cron expressions, because parsing one takes much longer than evaluating it. */
const schedules = new WeakMap<Silence, NextTime>();

function nextOf(silence: Silence): NextTime {
  return schedules.getOrInsertComputed(silence, () => {
    const parsed = parseStoredCron(silence.recurring?.cron ?? '', silence.recurring?.timezone ?? '');
    return parsed.ok ? parsed.next : never;
  });
}
