/**
 * The content of a snapshot is a series of pieces, each with some hundred records. A piece has one of two forms:
 *
 *     [record, …]                  a list
 *     { counts, size, records }    such a list, compressed with Brotli
 *
 * The second form lets a reader count and skip records without decoding them. The first piece is always a list,
 * so that an older version finds the head of the state in it, and can say that the snapshot is too new.
 */
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { decode, encode, encodeKeysOnce, valueBytesMax } from '../../encoding/codec.ts';
import { ExpectedError, messageOf } from '../../errors.ts';

/** One row of the state. The first record of a snapshot has the kind `head`. */
export type SnapshotRecord = readonly [kind: string, row: unknown];

interface CompressedPiece {
  /** The number of records of each kind. */
  readonly counts: Readonly<Record<string, number>>;
  /** Size of `records` after decompression, in bytes. */
  readonly size: number;
  readonly records: Uint8Array;
}

/** The first byte of an object that `encode` has written. */
const objectStart = 0xde;

export function packPiece(records: readonly SnapshotRecord[]): Uint8Array {
  const list = encodeKeysOnce(records);
  if (records[0]?.[0] === 'head') return list;
  // Higher levels take much longer, and make a snapshot only a little smaller. Zstandard is faster, but
  // Node.js 26 calls it experimental.
  const params = { [constants.BROTLI_PARAM_QUALITY]: 1, [constants.BROTLI_PARAM_SIZE_HINT]: list.length };
  const compressed = brotliCompressSync(list, { params, chunkSize: list.length + constants.Z_MIN_CHUNK });
  return encode({
    counts: countsOf(records),
    size: list.length,
    records: compressed,
  } satisfies CompressedPiece);
}

export function isCompressedPiece(piece: Uint8Array): boolean {
  return piece[0] === objectStart;
}

/** Returns the size of a piece after decompression. Throws PROTOCOL. */
export function plainSizeOf(piece: Uint8Array): number {
  return isCompressedPiece(piece) ? envelopeOf(piece).size : piece.length;
}

/** Decodes a piece, but does not validate its records. Throws PROTOCOL. */
export function recordsOfPiece(piece: Uint8Array): SnapshotRecord[] {
  const records = decode(isCompressedPiece(piece) ? decompress(envelopeOf(piece)) : piece);
  if (!Array.isArray(records)) throw invalid('expected a list of records');
  if (isCompressedPiece(piece) && recordCountOf(piece) !== records.length) throw invalid('wrong counts');
  return records;
}

/** Returns the number of records in a compressed piece. Throws PROTOCOL. */
export function recordCountOf(piece: Uint8Array): number {
  return Object.values(envelopeOf(piece).counts).reduce((sum, count) => sum + count, 0);
}

/**
 * Returns the number of records of each kind, and the records of the `wanted` kinds. A compressed piece without
 * such records is not decoded. Throws PROTOCOL.
 */
export function skimPiece(
  piece: Uint8Array,
  wanted: readonly string[],
): { counts: CompressedPiece['counts']; records: SnapshotRecord[] } {
  const counts = isCompressedPiece(piece) ? envelopeOf(piece).counts : null;
  if (counts !== null && !wanted.some((kind) => kind in counts)) return { counts, records: [] };
  const all = recordsOfPiece(piece);
  return { counts: countsOf(all), records: all.filter(([kind]) => wanted.includes(kind)) };
}

function countsOf(records: readonly SnapshotRecord[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const [kind] of records) counts[kind] = (counts[kind] ?? 0) + 1;
  return counts;
}

function envelopeOf(piece: Uint8Array): CompressedPiece {
  const envelope = decode(piece) as CompressedPiece;
  const { counts, size, records } = envelope;
  const hasSize = Number.isInteger(size) && size > 0 && size <= valueBytesMax;
  if (hasSize && records instanceof Uint8Array && typeof counts === 'object' && counts !== null)
    return envelope;
  throw invalid('expected counts, a size and records');
}

function decompress({ size, records }: CompressedPiece): Uint8Array {
  try {
    // With room for all of it, the result is not copied together from parts.
    return brotliDecompressSync(records, { maxOutputLength: size, chunkSize: size + constants.Z_MIN_CHUNK });
  } catch (error) {
    throw invalid(messageOf(error));
  }
}

function invalid(reason: string): ExpectedError {
  return new ExpectedError('PROTOCOL', `bytes are not a piece of a snapshot: ${reason}`);
}
