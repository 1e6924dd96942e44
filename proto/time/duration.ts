/**
 * Durations in Go's syntax (`10s`, `1m30s`, `1.5h`), as in Consul's definitions. Unlike Go, rollcall also
 * reads days of 24 hours (`7d`). In the program a duration is a number of milliseconds.
 */

/** Milliseconds per unit. There are two Unicode characters for the micro sign. */
const unitMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** The error message for a value that is not a duration. Its examples show the usual units. */
export const durationRule = 'must be a duration such as "30s", "1h30m" or "7d"';

/** The longest duration that Go can represent, with nanoseconds in 63 bits: about 292 years. */
const durationMsMax = (2 ** 63 - 1) / 1e6;
const nanosecondsPerMs = 1e6;

export type ParsedDuration =
  | { readonly ok: true; readonly ms: number }
  /** `message` is Go's error message, which Consul's clients print and match. */
  | { readonly ok: false; readonly message: string };

/** Parses a signed sequence of decimal numbers with units. `0` needs no unit. */
export function parseDuration(text: string): ParsedDuration {
  const invalid: ParsedDuration = { ok: false, message: `time: invalid duration "${text}"` };
  const sign = text.startsWith('-') ? -1 : 1;
  let rest = text.replace(/^[+-]/, '');
  if (rest === '0') return { ok: true, ms: 0 };
  if (rest === '') return invalid;
  let ms = 0;
  while (rest !== '') {
    const number = /^(\d+\.?\d*|\.\d+)/.exec(rest)?.[0];
    if (number === undefined) return invalid;
    const unit = /^[^\d.]*/.exec(rest.slice(number.length))![0];
    if (unit === '') return { ok: false, message: `time: missing unit in duration "${text}"` };
    const factor = Object.hasOwn(unitMs, unit) ? unitMs[unit] : undefined;
    if (factor === undefined) {
      return { ok: false, message: `time: unknown unit "${unit}" in duration "${text}"` };
    }
    ms += Number(number) * factor;
    rest = rest.slice(number.length + unit.length);
  }
  return ms > durationMsMax ? invalid : { ok: true, ms: sign * ms };
}

/**
 * Converts nanoseconds to milliseconds. In Go's JSON, a duration that is given as a number is in nanoseconds.
 */
export function durationFromNanoseconds(nanoseconds: number): number {
  return nanoseconds / nanosecondsPerMs;
}

/**
 * Formats as Go does: `1h0m0s`, `1m30s`, `1.5s`, `250ms`, `0s`. It writes no days, which Consul's clients
 * cannot read.
 */
export function formatDuration(ms: number): string {
  if (ms === 0) return '0s';
  const sign = ms < 0 ? '-' : '';
  const size = Math.abs(ms);
  if (size < 1e-3) return `${sign}${decimal(size * 1e6)}ns`;
  if (size < 1) return `${sign}${decimal(size * 1e3)}µs`;
  if (size < 1_000) return `${sign}${decimal(size)}ms`;
  const hours = Math.floor(size / 3_600_000);
  const minutes = Math.floor((size % 3_600_000) / 60_000);
  const seconds = `${decimal((size % 60_000) / 1_000)}s`;
  if (hours > 0) return `${sign}${hours}h${minutes}m${seconds}`;
  return minutes > 0 ? `${sign}${minutes}m${seconds}` : `${sign}${seconds}`;
}

/** Formats a number without an exponent or trailing zeros. Nine decimal places are enough for nanoseconds. */
function decimal(value: number): string {
  return String(Number(value.toFixed(9)));
}

/**
 * Formats a duration for people: `45 s`, `12 min`, `3 h 20 min`, `2 days 4 h`, `34 days`. 117 s are `2 min`, or
 * `1 min` if they are `cut`. A negative duration is `0 s`.
 * A setting or a measurement must be `exact`, which keeps all units: `1 min 30 s`, `1.5 s`, `250 ms`.
 */
export function durationText(ms: number, precision: 'rounded' | 'cut' | 'exact' = 'rounded'): string {
  const isExact = precision === 'exact';
  if (isExact && ms > 0 && ms < 10_000)
    return ms < 1_000 ? `${Math.round(ms)} ms` : `${Math.round(ms / 100) / 10} s`;
  const wholeSeconds = Math.max(0, Math.round(ms / 1_000));
  const seconds =
    precision !== 'rounded' || wholeSeconds < 60 ? wholeSeconds : Math.round(wholeSeconds / 60) * 60;
  const hours = Math.floor(seconds / 3_600);
  const days = hours < 48 ? 0 : Math.floor(hours / 24);
  const parts = [
    [days, 'days', true],
    [hours - 24 * days, 'h', days < 7],
    [Math.floor(seconds / 60) % 60, 'min', days === 0],
    [seconds % 60, 's', seconds < 60],
  ] as const;
  const shown = parts.filter(([count, , matters]) => count > 0 && (matters || isExact));
  return shown.map(([count, unit]) => `${count} ${unit}`).join(' ') || '0 s';
}
