/**
 * Reads the two forms in which a host describes its local time without naming a zone: a POSIX rule such as
 * `CET-1CEST,M3.5.0,M10.5.0/3`, and the content of a file such as `/etc/localtime` (RFC 9636).
 */

export interface ClockRules {
  /** Returns by how many milliseconds the local time is ahead of UTC. */
  offsetMs(wallMs: number): number;
  /** Returns the moments of this year at which the clocks change. */
  changesIn(year: number): number[];
}

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

const name = '(?:[A-Za-z]{3,}|<[\\w+-]+>)';
const time = '[+-]?\\d{1,3}(?::\\d\\d){0,2}';
const change = `,M(\\d\\d?\\.[1-5]\\.[0-6])(?:/(${time}))?`;
const rulePattern = new RegExp(`^${name}(${time})(?:(${name})(${time})?(?:${change}${change})?)?$`);

/** Returns null for an invalid rule, and for the rare ones that count the days of the year. */
export function parseClockRule(text: string): ClockRules | null {
  // Without dates, the C library takes those of the USA.
  const [, standard, summerName, summer, start = '3.2.0', startTime = '2', end = '11.1.0', endTime = '2'] =
    rulePattern.exec(text) ?? [];
  if (standard === undefined) return null;
  // POSIX counts the hours to the west.
  const standardMs = 0 - timeMs(standard);
  if (summerName === undefined) return { offsetMs: () => standardMs, changesIn: () => [] };
  const summerMs = summer === undefined ? standardMs + hourMs : 0 - timeMs(summer);
  const changesIn = (year: number): [startWallMs: number, endWallMs: number] => [
    dateMs(year, start) + timeMs(startTime) - standardMs,
    dateMs(year, end) + timeMs(endTime) - summerMs,
  ];
  return {
    changesIn,
    offsetMs(wallMs) {
      const [from, until] = changesIn(new Date(wallMs).getUTCFullYear());
      const isSummer = from < until ? from <= wallMs && wallMs < until : wallMs < until || from <= wallMs;
      return isSummer ? summerMs : standardMs;
    },
  };
}

function timeMs(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.split(':').map((part) => Math.abs(Number(part)));
  return (text.startsWith('-') ? -1_000 : 1_000) * (hours * 3_600 + minutes * 60 + seconds);
}

/** `3.5.0` is the last (5) Sunday (0) of March (3). */
function dateMs(year: number, text: string): number {
  const [month = 1, week = 1, weekday = 0] = text.split('.').map(Number);
  const weekMs = week === 5 ? Date.UTC(year, month, -6) : Date.UTC(year, month - 1, 7 * week - 6);
  return weekMs + ((weekday - new Date(weekMs).getUTCDay() + 7) % 7) * dayMs;
}

const headerBytes = 44;

/** Returns null if this is not a whole time zone file of version 2 or later. */
export function parseZoneFile(file: Buffer): ClockRules | null {
  // The file has its data twice: with times of 4 bytes, and then with times of 8 bytes.
  const first = blockAt(file, 0, 4);
  const block = first && blockAt(file, first.end, 8);
  if (!block) return null;
  const { start, changeCount, typeCount, end } = block;
  const typeIndexes = [0, ...file.subarray(start + changeCount * 8, start + changeCount * 9)];
  if (typeIndexes.some((index) => index >= typeCount)) return null;
  const offsetsMs = typeIndexes.map((index) => file.readInt32BE(start + changeCount * 9 + index * 6) * 1_000);
  const changes = Array.from({ length: changeCount }, (_, at) => {
    return Number(file.readBigInt64BE(start + at * 8)) * 1_000;
  });
  // A rule at the end of the file holds after the last change that it lists.
  const rule = parseClockRule(file.toString('latin1', end).trim());
  const lastWallMs = changes.at(-1) ?? -Infinity;
  return {
    offsetMs: (wallMs) =>
      rule && wallMs >= lastWallMs
        ? rule.offsetMs(wallMs)
        : offsetsMs[changes.findLastIndex((atWallMs) => atWallMs <= wallMs) + 1]!,
    changesIn: (year) => [
      ...changes.filter((atWallMs) => Date.UTC(year) <= atWallMs && atWallMs < Date.UTC(year + 1)),
      ...(rule?.changesIn(year).filter((atWallMs) => atWallMs > lastWallMs) ?? []),
    ],
  };
}

function blockAt(file: Buffer, at: number, timeBytes: number) {
  const start = at + headerBytes;
  if (file.length < start || file.toString('latin1', at, at + 4) !== 'TZif') return null;
  const count = (index: number) => file.readUInt32BE(at + 20 + 4 * index);
  const [flagBytes, leapCount, changeCount, typeCount] = [count(0) + count(1), count(2), count(3), count(4)];
  const end =
    start +
    changeCount * (timeBytes + 1) +
    typeCount * 6 +
    count(5) +
    leapCount * (timeBytes + 4) +
    flagBytes;
  return end <= file.length ? { start, changeCount, typeCount, end } : null;
}
