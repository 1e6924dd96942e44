/** Describes the fields of rows for filters. */

/**
 * The type of a field: a scalar, a list of strings (`strings`), a map of strings (`texts`), an object, a list
 * of objects, or a map of objects.
 */
export type Field =
  | 'string'
  | 'number'
  | 'bool'
  | 'strings'
  | 'texts'
  | { readonly fields: Fields }
  | { readonly listOf: Fields }
  | { readonly mapOf: Fields };

export type Fields = Readonly<Record<string, Field>>;

export type Operator = '==' | 'in' | 'matches' | 'is empty';

/** The field that a selector refers to: its type and its path. */
export interface FoundField {
  readonly kind: 'string' | 'number' | 'bool' | 'strings' | 'map' | 'list';
  readonly path: readonly string[];
  /**
   * True if the field is a value in a map, such as `Meta.zone`. A missing map value does not equal "",
   * whereas other missing strings do.
   */
  readonly isMapValue?: boolean;
}

/**
 * Looks up the field at `path`. If there is none, returns `unknown` with a hint for the error message, such
 * as the valid names.
 */
export function findField(fields: Fields, path: readonly string[]): FoundField | { unknown: string } {
  let level = fields;
  for (const [i, name] of path.entries()) {
    const field = Object.hasOwn(level, name) ? level[name]! : undefined;
    const rest = path.length - i - 1;
    if (field === undefined) return { unknown: `; known are ${Object.keys(level).join(', ')}` };
    if (typeof field === 'string') return scalarField(field, path, rest);
    if ('mapOf' in field) {
      if (rest === 0) return { kind: 'map', path };
      const [, , ...below] = path.slice(i);
      const inner = findField(field.mapOf, below);
      return 'unknown' in inner ? inner : { kind: inner.kind, path };
    }
    if (rest === 0) {
      if ('listOf' in field) return { kind: 'list', path };
      return { unknown: `; it has the fields ${Object.keys(field.fields).join(', ')}` };
    }
    level = 'listOf' in field ? field.listOf : field.fields;
  }
  return { unknown: '' };
}

function scalarField(
  field: Extract<Field, string>,
  path: readonly string[],
  rest: number,
): FoundField | { unknown: string } {
  if (field === 'texts') {
    if (rest > 1) return { unknown: '; the values of a map are texts' };
    return rest === 0 ? { kind: 'map', path } : { kind: 'string', path, isMapValue: true };
  }
  return rest === 0 ? { kind: field, path } : { unknown: `; ${path[path.length - rest - 1]} has no fields` };
}

/**
 * Values at a path in a row. A list on the path gives one value per element; a missing key gives `undefined`.
 */
export function valuesAt(row: unknown, path: readonly string[], from = 0): unknown[] {
  let value = row;
  for (let i = from; i < path.length; i++) {
    if (Array.isArray(value)) return value.flatMap((item) => valuesAt(item, path, i));
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, path[i]!)) return [undefined];
    value = (value as Record<string, unknown>)[path[i]!];
  }
  return [value];
}
