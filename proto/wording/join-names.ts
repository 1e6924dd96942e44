/** Joins names for a message; long lists are shortened. */

/** Lists the first five names and counts the rest: `a, b, c, d, e and 7 more`. */
export function joinNames(all: readonly string[], shownMax = 5): string {
  const shown = all.slice(0, shownMax).join(', ');
  return all.length > shownMax ? `${shown} and ${all.length - shownMax} more` : shown;
}
