/** The last time that RFC 3339, and therefore a client written in Go, can read. */
const latestMs = Date.parse('9999-12-31T23:59:59.999Z');

/**
 * Formats Unix milliseconds as the API and events do: `2026-12-21T03:12:00.000Z`. Null, which means "never",
 * becomes ''. A time after the year 9999 becomes the end of that year, so that one host with a huge
 * `missing_after` cannot make a whole list fail.
 */
export function isoTime(unixMs: number | null): string {
  return unixMs === null ? '' : new Date(Math.min(unixMs, latestMs)).toISOString();
}

/** Formats Unix milliseconds for a message, without the fraction of a second: `2026-12-21T03:12:00Z`. */
export function timeText(unixMs: number): string {
  return new Date(unixMs).toISOString().replace(/\.\d+Z$/, 'Z');
}
