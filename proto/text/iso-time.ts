/**
 * Formats Unix milliseconds as the API and events do: `2026-12-21T03:12:00.000Z`. Null, which means "never", becomes
 * ''.
 */
export function isoTime(unixMs: number | null): string {
  return unixMs === null ? '' : new Date(unixMs).toISOString();
}
