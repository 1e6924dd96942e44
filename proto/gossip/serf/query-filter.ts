/** Encodes and decodes the filters of a Serf query. */

import { DecodeError, decodeOrError } from '../decode-error.ts';
import { encodeWithType, list, readOrZero, struct, text } from '../go-struct.ts';
import { MsgpackReader } from '../msgpack.ts';

export interface NodeFilter {
  readonly kind: 'nodes';
  readonly nodes: readonly string[];
}

export interface TagFilter {
  readonly kind: 'tag';
  readonly tag: string;
  /**
   * An unanchored RE2 regular expression. It comes from another agent, so do not run it with a backtracking
   * engine, which a crafted pattern could block.
   */
  readonly expression: string;
}

export type QueryFilter = NodeFilter | TagFilter;

const nodeFilterType = 0;
const tagFilterType = 1;

const nodes = list(text);
const tag = struct({ Expr: ['expression', text], Tag: ['tag', text] });

export function encodeFilter(filter: QueryFilter): Uint8Array {
  if (filter.kind === 'nodes') return encodeWithType(nodeFilterType, nodes, filter.nodes);
  return encodeWithType(tagFilterType, tag, filter);
}

/** Decodes a filter, or returns undefined if it is invalid. In Serf, an invalid filter matches no node. */
export function decodeFilter(encoded: Uint8Array): QueryFilter | undefined {
  return decodeOrError(() => readFilter(encoded)).message;
}

function readFilter(encoded: Uint8Array): QueryFilter {
  const reader = new MsgpackReader(encoded, 1);
  if (encoded[0] === nodeFilterType) return { kind: 'nodes', nodes: readOrZero(reader, nodes) };
  if (encoded[0] === tagFilterType) return { kind: 'tag', ...readOrZero(reader, tag) };
  throw new DecodeError('unknown-type');
}
