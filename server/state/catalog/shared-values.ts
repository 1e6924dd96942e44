/**
 * Lets rows share equal values. Most hosts of a fleet have the same checks and services, but each decoded row
 * has its own copy of every name and of every empty list. Sharing is safe because rows are never changed, and
 * it cannot be observed except by `===`.
 */

/** When the table is full, it starts empty again. Values that are still common are then stored once more. */
const valuesMax = 16_384;
/** Longer values are rarely equal. */
const lengthMax = 256;

const texts = new Map<string, string>();
/** Lists and objects, by `keyOf`. */
const containers = new Map<string, unknown>();

/** Replaces these fields of a row, which is about to be stored, with equal values that other rows have. */
export function shareFields<Row extends object>(row: Row, fields: ReadonlyArray<keyof Row>): void {
  for (const field of fields) {
    const value = row[field];
    if (typeof value === 'string') row[field] = shared(texts, value, value) as typeof value;
    else if (typeof value === 'object' && value !== null)
      row[field] = shared(containers, keyOf(value), value) as typeof value;
  }
}

function shared<Value>(table: Map<string, Value>, key: string, value: Value): Value {
  if (key.length > lengthMax) return value;
  const known = table.get(key);
  if (known !== undefined) return known;
  if (table.size === valuesMax) table.clear();
  table.set(key, value);
  return value;
}

/**
 * Unlike JSON, the key also tells whether a map has a prototype (see `removeMapPrototypes`) and which of its
 * values are undefined. The key of a large value is incomplete, and longer than `lengthMax`.
 */
function keyOf(value: unknown): string {
  if (typeof value === 'string') return `${value.length}"${value}`;
  if (typeof value !== 'object' || value === null) return `${value},`;
  const isList = Array.isArray(value);
  let key = isList ? '[' : Object.getPrototypeOf(value) === null ? '(' : '{';
  for (const each of isList ? value : Object.entries(value)) {
    key += keyOf(each);
    if (key.length > lengthMax) break;
  }
  return `${key}]`;
}
