/** Joins names for a message; long lists are shortened. */

const shownMax = 5;

/** Lists the first five names and counts the rest: `a, b, c, d, e and 7 more`. */
export function joinNames(all: readonly string[]): string {
  const shown = all.slice(0, shownMax).join(', ');
  return all.length > shownMax ? `${shown} and ${all.length - shownMax} more` : shown;
}
