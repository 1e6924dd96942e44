/**
 * Configuration as a tree in which each key and value has its position. Merging, templates, validation and
 * `config explain` work on it, so that all of them can name file, line and column.
 */
import type { Path } from '../../../proto/wording/key-path.ts';

export { formatPath, type Path } from '../../../proto/wording/key-path.ts';

/**
 * A position in a configuration source. `line` and `column` start at 1. They are 0 for sources without lines,
 * such as flags and defaults.
 */
export interface Place {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  /**
   * The value's path in its own file, if that differs from its path in the merged tree. They differ when
   * lists from several files are concatenated, or when an old key is moved.
   */
  readonly path?: Path;
}

/** The position of a whole file, or of a source without lines, such as a flag. */
export function placeOfSource(file: string): Place {
  return { file, line: 0, column: 0 };
}

export type Scalar = string | number | boolean | null;

export interface SourceScalar {
  readonly kind: 'scalar';
  readonly at: Place;
  readonly value: Scalar;
  /** Parts of the value that must not be shown; see `env-and-file-refs.ts`. */
  readonly secrets?: readonly string[];
  /** The files of `${file:…}` in the value that cannot be read, if that is only a warning. */
  readonly unreadable?: ReadonlyArray<{ readonly file: string; readonly message: string }>;
}

export interface SourceList {
  readonly kind: 'list';
  readonly at: Place;
  readonly items: readonly SourceNode[];
}

export interface SourceObject {
  readonly kind: 'map';
  readonly at: Place;
  readonly entries: ReadonlyMap<string, SourceEntry>;
}

export interface SourceEntry {
  readonly keyAt: Place;
  readonly value: SourceNode;
}

export type SourceNode = SourceScalar | SourceList | SourceObject;

export function scalar(value: Scalar, at: Place): SourceScalar {
  return { kind: 'scalar', at, value };
}

export function list(items: readonly SourceNode[], at: Place): SourceList {
  return { kind: 'list', at, items };
}

export function map(entries: Iterable<readonly [string, SourceEntry]>, at: Place): SourceObject {
  return { kind: 'map', at, entries: new Map(entries) };
}

/**
 * Returns the list in which `change` has replaced each item. Like `mapValues`, it returns the node itself if
 * nothing has changed, because most steps of loading change little of a large file.
 */
export function mapItems(
  node: SourceList,
  change: (item: SourceNode, index: number) => SourceNode,
): SourceList {
  const items = node.items.map(change);
  return items.every((item, index) => item === node.items[index]) ? node : list(items, node.at);
}

/** Returns the map in which `change` has replaced each value. A key is left out if `change` returns null. */
export function mapValues(
  node: SourceObject,
  change: (value: SourceNode, key: string) => SourceNode | null,
): SourceObject {
  let entries: Map<string, SourceEntry> | undefined;
  node.entries.forEach(({ keyAt, value: before }, key) => {
    const value = change(before, key);
    if (value === before) return;
    entries ??= new Map(node.entries);
    if (value === null) entries.delete(key);
    else entries.set(key, { keyAt, value });
  });
  return entries === undefined ? node : { kind: 'map', at: node.at, entries };
}

/** Returns the scalars in a tree, at any depth, for which `isWanted` returns true. Default: all. */
export function scalarsIn(root: SourceNode, isWanted?: (node: SourceScalar) => boolean): SourceScalar[] {
  const found: SourceScalar[] = [];
  const addEntry = ({ value }: SourceEntry) => add(value);
  const add = (node: SourceNode): void => {
    if (node.kind === 'list') node.items.forEach(add);
    else if (node.kind === 'map') node.entries.forEach(addEntry);
    else if (isWanted?.(node) ?? true) found.push(node);
  };
  add(root);
  return found;
}

/** Converts a tree to a plain value without positions. `__proto__` is treated as an ordinary key. */
export function toPlain(located: SourceNode): unknown {
  switch (located.kind) {
    case 'scalar':
      return located.value;
    case 'list':
      return located.items.map(toPlain);
    case 'map':
      return plainObjectOf(located);
  }
}

/** `Object.fromEntries` takes four times as long. */
function plainObjectOf({ entries }: SourceObject): Record<string, unknown> {
  const plain: Record<string, unknown> = entries.has('__proto__') ? { ['__proto__']: null } : {};
  entries.forEach(({ value }, key) => {
    plain[key] = toPlain(value);
  });
  return plain;
}

/** Converts a plain value to a tree in which all nodes have the position `at`. */
export function fromPlain(value: unknown, at: Place): SourceNode {
  if (Array.isArray(value)) {
    return list(
      value.map((item) => fromPlain(item, at)),
      at,
    );
  }
  if (typeof value === 'object' && value !== null) {
    const entries = Object.entries(value).map(
      ([key, item]) => [key, { keyAt: at, value: fromPlain(item, at) }] as const,
    );
    return map(entries, at);
  }
  return scalar(value as Scalar, at);
}

/** The value at a path, or undefined. */
export function valueAt(root: SourceNode, path: Path): SourceNode | undefined {
  let here: SourceNode | undefined = root;
  for (const step of path) {
    if (here?.kind === 'map') here = here.entries.get(String(step))?.value;
    else if (here?.kind === 'list') here = here.items[Number(step)];
    else return undefined;
  }
  return here;
}

/** The value at a path without its positions, or undefined. */
export function plainAt(root: SourceNode, path: Path): unknown {
  const found = valueAt(root, path);
  return found && toPlain(found);
}

/**
 * Returns the file position of the value at `path`. If that value does not exist, returns the position of its
 * nearest existing parent.
 */
export function placeOfValue(root: SourceNode, path: Path): Place {
  return valueAt(root, path)?.at ?? placeOfValue(root, path.slice(0, -1));
}

/**
 * Returns the path that the value has in its own file, for error messages. `path`, its path in the merged
 * tree, is the fallback.
 */
export function pathInFile(located: SourceNode | undefined, path: Path): Path {
  return located?.at.path ?? path;
}

/** Returns a copy of the node that remembers `path` as its path in its file, for error messages. */
export function withPath(located: SourceNode, path: Path): SourceNode {
  return { ...located, at: { ...located.at, path } };
}

/**
 * Returns the position of the key at `path`. If the path does not end at a key, it falls back to
 * `placeOfValue`.
 */
export function placeOfKey(root: SourceNode, path: Path): Place {
  const parent = valueAt(root, path.slice(0, -1));
  if (parent?.kind === 'map') {
    const entry = parent.entries.get(String(path.at(-1)));
    if (entry) return entry.keyAt;
  }
  return placeOfValue(root, path);
}

/** Returns the tree without the values at these paths. */
export function without(root: SourceObject, paths: readonly Path[]): SourceObject {
  if (paths.length === 0) return root;
  const gone = new Set(paths.map((path) => JSON.stringify(path)));
  const stays = (path: Path) => !gone.has(JSON.stringify(path));
  function copy(here: SourceNode, path: Path): SourceNode {
    if (here.kind === 'scalar') return here;
    if (here.kind === 'list') {
      const items = here.items.flatMap((item, index) =>
        stays([...path, index]) ? [copy(item, [...path, index])] : [],
      );
      return list(items, here.at);
    }
    return copyMap(here, path);
  }
  function copyMap(here: SourceObject, path: Path): SourceObject {
    return mapValues(here, (value, key) => (stays([...path, key]) ? copy(value, [...path, key]) : null));
  }
  return copyMap(root, []);
}

/** Formats a position like `web.yaml:3:7`, or as only the source's name if it has no lines. */
export function formatPlace(place: Place): string {
  return place.line === 0 ? place.file : `${place.file}:${place.line}:${place.column}`;
}

/** A copy of the tree in which a top-level key has this value. */
export function withKey(tree: SourceObject, key: string, value: SourceNode, keyAt = value.at): SourceObject {
  return map([...tree.entries, [key, { keyAt, value }]], tree.at);
}
