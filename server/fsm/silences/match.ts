/** Which silence applies to an alert at a given time. */

import type { Silence, SilenceMatch, SilenceStatus } from '../../../proto/schema/rpc/silences.ts';
import { type NextTime, parseCron } from '../../../proto/text/cron.ts';
import { matchesGlob } from '../../../proto/text/glob.ts';
import { ownValue } from '../../../proto/type-guards.ts';

/** What patterns are compared with. Names that do not apply are ''. */
export interface Subject {
  readonly node: string;
  /** Service id. */
  readonly service: string;
  readonly serviceName: string;
  /** Check id. */
  readonly check: string;
  readonly checkName: string;
  readonly tags: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

export function matchesSubject(match: SilenceMatch, subject: Subject): boolean {
  return (
    matchesOne(match.node, [subject.node]) &&
    matchesOne(match.service, [subject.service, subject.serviceName]) &&
    matchesOne(match.check, [subject.check, subject.checkName]) &&
    matchesOne(match.tag, subject.tags) &&
    Object.entries(match.labels).every(([name, pattern]) =>
      matchesOne(pattern, [ownValue(subject.labels, name) ?? '']),
    )
  );
}

/** A pattern that is not given matches everything; one that is given matches only what exists. */
function matchesOne(pattern: string, names: readonly string[]): boolean {
  return pattern === '' || names.some((name) => name !== '' && matchesGlob(pattern, name));
}

/** The end of the silence that applies now, in Unix milliseconds; null if none does. */
export function activeUntil(silence: Silence, nowWallMs: number): number | null {
  const { startWallMs, durationMs, recurring } = silence;
  if (nowWallMs < startWallMs) return null;
  if (recurring === null) return nowWallMs < startWallMs + durationMs ? startWallMs + durationMs : null;
  // The only start that matters is the first one that has not ended.
  const begunWallMs = nextOf(silence)(Math.max(startWallMs - 1_000, nowWallMs - durationMs));
  if (begunWallMs === null || begunWallMs > nowWallMs || begunWallMs >= (recurring.endWallMs ?? Infinity))
    return null;
  return begunWallMs + durationMs;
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

/** The recurring silences that apply now. Times of cron expressions are computed only when one begins or ends. */
export class RecurringSilences {
  #known: ReadonlyMap<string, Silence> | null = null;
  #fromWallMs = 0;
  #untilWallMs = 0;
  #ids: readonly string[] = [];

  /** Ids. A changed list of silences must be another map. */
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
/** Parsing an expression takes much longer than using it. */
const schedules = new WeakMap<Silence, NextTime>();

function nextOf(silence: Silence): NextTime {
  let next = schedules.get(silence);
  if (next === undefined) {
    const parsed = parseCron(silence.recurring?.cron ?? '', silence.recurring?.timezone ?? '');
    next = parsed.ok ? parsed.next : never;
    schedules.set(silence, next);
  }
  return next;
}
