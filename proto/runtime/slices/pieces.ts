/**
 * Splits a large array or object into pieces that can be encoded one at a time, and joins the pieces again.
 * Splitting does not copy the data; the pieces refer to it.
 */
import { ExpectedError } from '../../errors.ts';
import type { Work } from './scheduler.ts';
import { estimateBytes } from './size.ts';

/** Values up to this size, such as events, are encoded immediately instead of waiting for a time slice. */
export const smallBytesMax = 16 * 1024;
/**
 * Values larger than this many bytes are sent in several pieces, and may be refused when a server is
 * overloaded with large answers. The chunks of a Raft snapshot stay below this size, so that they are never
 * refused.
 */
export const wholeBytesMax = 320 * 1024;
const pieceBytes = 64 * 1024;
const depthMax = 16;

export type Container = unknown[] | Record<string, unknown>;

/**
 * One piece of a split value. `open` begins a nested array or object, whose `key` is used only if the parent
 * is an object. `add` carries the next entries of the current array or object, and `close` ends it.
 */
export type Piece =
  | { readonly kind: 'open'; readonly key: string; readonly isArray: boolean }
  | { readonly kind: 'add'; readonly entries: Container }
  | { readonly kind: 'close' };

export interface SplitValue {
  readonly pieces: Piece[];
  /** Estimated encoded size of all pieces, in bytes. */
  bytes: number;
}

/** Whether the value is an array or object that can be split. Strings and byte arrays are never split. */
export function isContainer(value: unknown): value is Container {
  return typeof value === 'object' && value !== null && !(value instanceof Uint8Array);
}

/** Splits a value into pieces. The pieces refer to `value`, so it must not change while they are in use. */
export function* splitValue(value: Container): Work<SplitValue> {
  const split = { pieces: [], bytes: 0 };
  yield* addPieces(split, '', value, 1);
  return split;
}

function* addPieces(split: SplitValue, key: string, value: Container, depth: number): Work<void> {
  const keys = Array.isArray(value) ? null : Object.keys(value);
  const items = Array.isArray(value) ? value : Object.values(value);
  let from = 0;
  let bytes = 0;
  const addUntil = (to: number) => {
    const list = items.slice(from, to);
    const entries =
      keys === null ? list : Object.fromEntries(list.map((item, at) => [keys[from + at], item]));
    if (to > from) split.pieces.push({ kind: 'add', entries });
    split.bytes += bytes;
    from = to;
    bytes = 0;
  };
  split.pieces.push({ kind: 'open', key, isArray: keys === null });
  for (let at = 0; at < items.length; at += 1) {
    const item = items[at];
    const itemKey = keys?.[at] ?? '';
    const itemBytes = estimateBytes(item, pieceBytes);
    if (itemBytes > pieceBytes && isContainer(item) && depth < depthMax) {
      addUntil(at);
      from = at + 1;
      yield* addPieces(split, itemKey, item, depth + 1);
      continue;
    }
    bytes += itemKey.length + itemBytes;
    if (bytes < pieceBytes) continue;
    addUntil(at + 1);
    yield;
  }
  addUntil(items.length);
  split.pieces.push({ kind: 'close' });
}

export class PieceJoiner {
  readonly #open: Container[] = [];

  /**
   * Adds the next piece. Returns the complete value after the last piece, and undefined before. Throws
   * PROTOCOL for input that `splitValue` would not produce.
   */
  add(received: unknown): Container | undefined {
    const piece = received as Piece | null;
    const current = this.#open.at(-1);
    if (piece?.kind === 'open' && typeof piece.key === 'string' && this.#open.length < depthMax) {
      const inner = piece.isArray ? [] : {};
      if (current !== undefined) append(current, { [piece.key]: inner });
      this.#open.push(inner);
    } else if (piece?.kind === 'add' && current !== undefined && isContainer(piece.entries)) {
      append(current, piece.entries);
    } else if (piece?.kind === 'close' && current !== undefined) {
      this.#open.pop();
    } else {
      throw new ExpectedError('PROTOCOL', 'invalid piece of a large value');
    }
    return this.#open.length === 0 ? current : undefined;
  }
}

function append(target: Container, entries: Container): void {
  if (Array.isArray(target)) for (const item of Object.values(entries)) target.push(item);
  // Define the properties instead of assigning them, because assigning a key `__proto__` would change the
  // prototype.
  else Object.defineProperties(target, Object.getOwnPropertyDescriptors<object>(entries));
}
