/** Joins the first names of a list that has `count` names in total, such as `a, b and 7 more`. */
export function listText(first: readonly string[], count: number): string {
  return (
    first.join(', ') + (count > first.length ? ` and ${(count - first.length).toLocaleString()} more` : '')
  );
}
