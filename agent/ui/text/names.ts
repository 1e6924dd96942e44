/** `a, b and 7 more`, for the first names of `count`. */
export function listText(first: readonly string[], count: number): string {
  return (
    first.join(', ') + (count > first.length ? ` and ${(count - first.length).toLocaleString()} more` : '')
  );
}
