/** Unix milliseconds as in the API and in events: `2026-12-21T03:12:00.000Z`. Null, for "never", becomes ''. */
export function isoTime(unixMs: number | null): string {
  return unixMs === null ? '' : new Date(unixMs).toISOString();
}
