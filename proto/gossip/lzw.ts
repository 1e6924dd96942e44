/**
 * LZW compression as memberlist uses it (Go's compress/lzw): codes of 9 to 12 bits, least significant bit
 * first. Code 256 clears the table, 257 ends the data. `high` is the newest entry of the table; when it
 * reaches a power of two, codes get one bit longer.
 */
import { assert } from '../assert.ts';
import { freeBuffer } from '../runtime/listeners/free-buffer.ts';
import { DecodeError } from './decode-error.ts';

const clearCode = 256;
const endCode = 257;
const firstWidth = 9;
const lastWidth = 12;
const codesMax = 1 << lastWidth;
/**
 * The highest 12-bit code. The compressor never assigns it to a table entry, and clears the table instead.
 */
const lastCode = codesMax - 1;

/**
 * The compressor's table: a hash table with open addressing that maps (prefix code, byte) to a code. Each
 * 32-bit slot holds the prefix (12 bits), the byte (8) and the code (12).
 */
const pairSlots = new Uint32Array(1 << 14);

/**
 * The decompressor's table, indexed by code: the code of the entry's prefix, its last byte, and its total
 * length.
 */
const prefixes = new Uint16Array(codesMax);
const suffixes = new Uint8Array(codesMax);
const lengths = new Uint16Array(codesMax);
for (let literal = 0; literal < clearCode; literal++) {
  suffixes[literal] = literal;
  lengths[literal] = 1;
}

/**
 * Compresses `data`, which must not be empty, because that crashes stock Serf agents. With `initialClear`,
 * the output begins with a clear code, as in Go 1.17 and later.
 */
export function compress(data: Uint8Array, initialClear = true): Uint8Array {
  assert(data.length > 0, 'nothing to compress');
  const writer = new CodeWriter(data.length);
  if (initialClear) writer.write(clearCode);
  pairSlots.fill(0);

  let prefix = data[0]!;
  for (let i = 1; i < data.length; i++) {
    const byte = data[i]!;
    const slot = slotOf(prefix, byte);
    const found = pairSlots[slot]!;
    if (found !== 0) {
      prefix = found & lastCode;
      continue;
    }
    writer.write(prefix);
    if (writer.raiseHigh()) pairSlots.fill(0);
    else pairSlots[slot] = (((prefix << 8) | byte) << 12) | writer.high;
    prefix = byte;
  }
  writer.write(prefix);
  writer.raiseHigh();
  writer.write(endCode);
  return writer.finish();
}

/**
 * Decompresses `data`. Throws `DecodeError` with `bomb` if the result exceeds `bytesMax` bytes, with `empty`
 * if it has no bytes, or with `bad-compression`.
 */
export function decompress(data: Uint8Array, bytesMax: number): Uint8Array {
  let output = new Uint8Array(Math.min(bytesMax, data.length * 4));
  let written = 0;
  let bits = 0;
  let bitCount = 0;
  let position = 0;
  let width = firstWidth;
  let high = endCode;
  /**
   * The previous code, which becomes the prefix of the next table entry. It is -1 when no entry is to be
   * added: at the start, after a clear code, and while the table is full.
   */
  let last = -1;

  for (;;) {
    while (bitCount < width) {
      if (position === data.length) throw new DecodeError('bad-compression');
      bits |= data[position++]! << bitCount;
      bitCount += 8;
    }
    const code = bits & ((1 << width) - 1);
    bits >>>= width;
    bitCount -= width;

    if (code === clearCode) {
      width = firstWidth;
      high = endCode;
      last = -1;
      continue;
    }
    if (code === endCode) break;
    if (code > high) throw new DecodeError('bad-compression');

    // The code may refer to the table entry that is still being built. That entry consists of the bytes of
    // the previous code, plus a copy of the first of those bytes.
    const isNewest = code === high;
    const source = isNewest ? last : code;
    const length = lengths[source]! + (isNewest ? 1 : 0);
    if (written + length > bytesMax) {
      freeBuffer(output);
      throw new DecodeError('bomb');
    }
    if (written + length > output.length) output = grown(output, written + length, bytesMax);
    let at = written + lengths[source]! - 1;
    for (let entry = source; at >= written; at--) {
      output[at] = suffixes[entry]!;
      entry = prefixes[entry]!;
    }
    const first = output[written]!;
    if (isNewest) output[written + length - 1] = first;
    written += length;

    if (last >= 0) {
      prefixes[high] = last;
      suffixes[high] = first;
      lengths[high] = lengths[last]! + 1;
    }
    last = code;
    if (high < codesMax) high += 1;
    if (high === codesMax) last = -1;
    else if (high === 1 << width) width += 1;
  }
  if (written === 0) throw new DecodeError('empty');
  return output.subarray(0, written);
}

/**
 * Returns the slot in `pairSlots` that holds (prefix, byte), or else a free slot for it. The search always
 * ends, because at most 3,837 of the 16,384 slots are used.
 */
function slotOf(prefix: number, byte: number): number {
  const pair = (prefix << 8) | byte;
  let slot = ((pair >>> 12) ^ pair) & (pairSlots.length - 1);
  while (pairSlots[slot] !== 0 && pairSlots[slot]! >>> 12 !== pair)
    slot = (slot + 1) & (pairSlots.length - 1);
  return slot;
}

function grown(output: Uint8Array<ArrayBuffer>, needed: number, bytesMax: number): Uint8Array<ArrayBuffer> {
  const larger = new Uint8Array(Math.min(bytesMax, Math.max(needed, output.length * 2)));
  larger.set(output);
  freeBuffer(output);
  return larger;
}

/** Packs codes into bytes. */
class CodeWriter {
  high = endCode;
  readonly #bytes: Uint8Array;
  #length = 0;
  #width = firstWidth;
  #bits = 0;
  #bitCount = 0;

  constructor(dataLength: number) {
    // Worst case: one code per byte, a clear code after every 3,837 codes, and three more at the start and
    // end.
    const codes = dataLength + Math.ceil(dataLength / 3000) + 3;
    this.#bytes = new Uint8Array(Math.ceil((codes * lastWidth) / 8));
  }

  write(code: number): void {
    this.#bits |= code << this.#bitCount;
    this.#bitCount += this.#width;
    while (this.#bitCount >= 8) {
      this.#bytes[this.#length++] = this.#bits & 0xff;
      this.#bits >>>= 8;
      this.#bitCount -= 8;
    }
  }

  /**
   * Advances `high` to the code of the next table entry. If the table is full, writes a clear code instead
   * and returns true.
   */
  raiseHigh(): boolean {
    this.high += 1;
    if (this.high === 1 << this.#width) this.#width += 1;
    if (this.high !== lastCode) return false;
    this.write(clearCode);
    this.#width = firstWidth;
    this.high = endCode;
    return true;
  }

  finish(): Uint8Array {
    if (this.#bitCount > 0) this.#bytes[this.#length++] = this.#bits & 0xff;
    return this.#bytes.subarray(0, this.#length);
  }
}
