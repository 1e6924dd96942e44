/** The statuses that do not move a group to the top. */
const calm = ['passing', 'pending', 'maintenance', 'shutdown', 'left'];

/**
 * Splits rows, of which the worst come first, into groups. The groups with a problem come first, in the order of their
 * worst rows. The others follow by name, and the rows without a group, named '', are last among them.
 */
export function groupsIn<Row>(
  rows: readonly Row[],
  groupOf: (row: Row) => string | undefined = () => '',
): Array<[name: string, rows: Row[]]> {
  const groups = new Map<string, Row[]>();
  for (const row of rows) {
    const name = groupOf(row) ?? '';
    groups.getOrInsert(name, []).push(row);
  }
  const isCalm = ([, members]: [string, Row[]]) =>
    members
      .map((row) => Object(row))
      .every(({ Status, NodeState }) => calm.includes(Status) && NodeState !== 'failed');
  const byName = ([a]: [string, Row[]], [b]: [string, Row[]]) =>
    Number(a === '') - Number(b === '') || a.localeCompare(b, 'en', { numeric: true });
  return [...[...groups].filter((group) => !isCalm(group)), ...[...groups].filter(isCalm).sort(byName)];
}
