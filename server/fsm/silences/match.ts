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
export function activeUntil(silence: Silence, nowMs: number): number | null {
  const { startMs, durationMs, recurring } = silence;
  if (nowMs < startMs) return null;
  if (recurring === null) return nowMs < startMs + durationMs ? startMs + durationMs : null;
  // The only start that matters is the first one that has not ended.
  const begunMs = nextOf(silence)(Math.max(startMs - 1_000, nowMs - durationMs));
  if (begunMs === null || begunMs > nowMs || begunMs >= (recurring.endMs ?? Infinity)) return null;
  return begunMs + durationMs;
}

export function statusOf(silence: Silence, nowMs: number): SilenceStatus {
  return { ...silence, activeUntilMs: activeUntil(silence, nowMs), nextMs: nextStart(silence, nowMs) };
}

function nextStart(silence: Silence, nowMs: number): number | null {
  const { startMs, recurring } = silence;
  if (recurring === null) return startMs > nowMs ? startMs : null;
  const next = nextOf(silence)(Math.max(startMs - 1_000, nowMs));
  return next !== null && next < (recurring.endMs ?? Infinity) ? next : null;
}

/** The recurring silences that apply now. Times of cron expressions are computed only when one begins or ends. */
export class RecurringSilences {
  #known: ReadonlyMap<string, Silence> | null = null;
  #fromMs = 0;
  #untilMs = 0;
  #ids: readonly string[] = [];

  /** Ids. A changed list of silences must be another map. */
  at(silences: ReadonlyMap<string, Silence>, nowMs: number): readonly string[] {
    if (silences !== this.#known || nowMs < this.#fromMs || nowMs >= this.#untilMs) {
      const recurring = [...silences.values()].filter((silence) => silence.recurring !== null);
      const all = recurring.map((silence) => statusOf(silence, nowMs));
      this.#known = silences;
      this.#fromMs = nowMs;
      this.#untilMs = Math.min(
        ...all.map(({ activeUntilMs, nextMs }) => activeUntilMs ?? nextMs ?? Infinity),
      );
      this.#ids = all.filter(({ activeUntilMs }) => activeUntilMs !== null).map(({ id }) => id);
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
