/**
 * Returns `usual`, which are pairs of an option and its value, and then `more`. An option in `more` replaces
 * the usual one.
 */
export function replaceFlags(usual: readonly string[], more: readonly string[]): string[] {
  return [...usual.filter((_, at) => !more.includes(usual[at - (at % 2)]!)), ...more];
}
