/**
 * Bytes that are counted for every value in addition to its content, so that a list of empty strings is not
 * free.
 */
const valueBytes = 8;

/**
 * The size of plain data in bytes: its strings in UTF-8, its keys, and 8 bytes for each value. For example,
 * `{ id: 'db' }` has 8 + 2 + 8 + 2 = 20. The result does not depend on the order of keys or on the size of
 * numbers, so it is the same on all servers.
 */
export function dataSize(value: unknown): number {
  if (typeof value === 'string') return valueBytes + Buffer.byteLength(value);
  if (typeof value !== 'object' || value === null) return value === undefined ? 0 : valueBytes;
  let bytes = valueBytes;
  if (Array.isArray(value)) {
    for (const item of value) bytes += dataSize(item);
    return bytes;
  }
  for (const key in value) {
    const inner = (value as Record<string, unknown>)[key];
    if (inner !== undefined) bytes += key.length + dataSize(inner);
  }
  return bytes;
}

/**
 * Returns by how many bytes `dataSize` of a row grows when `fields` replace its fields with the same keys.
 * Only the values that differ are measured, so a new status of a check costs less than measuring the row
 * twice.
 */
export function sizeChange<Row extends object>(row: Row, fields: Partial<Row>): number {
  let bytes = 0;
  for (const key in fields) {
    const before = row[key];
    const after = fields[key];
    if (before !== after) bytes += fieldSize(key, after) - fieldSize(key, before);
  }
  return bytes;
}

/** Returns `dataSize(after) - dataSize(before)` for two versions of a row. */
export function sizeDifference<Row extends object>(before: Row, after: Row): number {
  let bytes = sizeChange(before, after);
  for (const key in before) if (!Object.hasOwn(after, key)) bytes -= fieldSize(key, before[key]);
  return bytes;
}

function fieldSize(key: string, value: unknown): number {
  return value === undefined ? 0 : key.length + dataSize(value);
}
