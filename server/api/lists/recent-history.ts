/** Divides the histories of a list's rows into equal parts, from which the web page draws its bars. */
import type { RecentHistory } from '../../../proto/schema/lists.ts';
import { isoTime } from '../../../proto/time/iso-time.ts';

const partCount = 40;
/** The possible lengths of a part. They give bars of 10 minutes to 24 hours. */
const partLengthsSeconds = [15, 30, 60, 90, 180, 360, 720, 1_080, 2_160];
/** Any other status counts as unknown. */
const bestFirst = ['', 'passing', 'maintenance', 'warning', 'stale', 'flapping', 'critical'];

export interface Timeline {
  /** Oldest first. A span ends where the next begins, and the last one lasts until now. */
  readonly spans: ReadonlyArray<{ readonly status: string; readonly fromWallMs: number }>;
  readonly upMs: number;
  readonly knownMs: number;
}

/**
 * Returns the length of a part for the bars of one list. The bars cover 24 hours, or less while all rows are
 * younger, so that a new user does not look at empty bars.
 */
export function partSecondsFor(timelines: readonly Timeline[], nowWallMs: number): number {
  const starts = timelines.map(
    ({ spans }) => spans.find(({ status }) => status !== '')?.fromWallMs ?? nowWallMs,
  );
  const ageSeconds = (nowWallMs - Math.min(...starts)) / 1_000;
  return (
    partLengthsSeconds.find((seconds) => seconds * partCount >= ageSeconds) ?? partLengthsSeconds.at(-1)!
  );
}

/**
 * Gives each part its worst status, so that even a failure of a second is visible. The uptime history of a
 * website records a warning as passing, so the warnings are taken from the spans of its `checks`.
 */
export function recentHistory(
  { spans, upMs, knownMs }: Timeline,
  partSeconds: number,
  nowWallMs: number,
  checks: ReadonlyArray<Timeline['spans']> = [],
): RecentHistory {
  const partMs = partSeconds * 1_000;
  // The parts begin at fixed times. Otherwise a failure would change its width from one request to the next.
  const firstWallMs = (Math.floor(nowWallMs / partMs) + 1 - partCount) * partMs;
  const ofChecks = checks.map((each) => worstStatuses(each, firstWallMs, partMs));
  const parts = worstStatuses(spans, firstWallMs, partMs).map((status, at) =>
    status === 'passing' && ofChecks.some((each) => each[at] === 'warning') ? 'warning' : status,
  );
  return {
    From: isoTime(firstWallMs),
    PartSeconds: partSeconds,
    Parts: parts,
    Uptime: knownMs === 0 ? null : upMs / knownMs,
  };
}

function worstStatuses(spans: Timeline['spans'], firstWallMs: number, partMs: number): string[] {
  const parts = Array<string>(partCount).fill('');
  for (const [at, { status, fromWallMs }] of spans.entries()) {
    const first = Math.max(0, Math.floor((fromWallMs - firstWallMs) / partMs));
    const end = Math.min(partCount, ((spans[at + 1]?.fromWallMs ?? Infinity) - firstWallMs) / partMs);
    for (let part = first; part < end; part++)
      if (bestFirst.indexOf(status) > bestFirst.indexOf(parts[part]!)) parts[part] = status;
  }
  return parts;
}
