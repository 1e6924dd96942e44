/**
 * Reads and writes MessagePack in the old format that memberlist uses. That format has one type for both text
 * and bytes, so the caller must know which one a field holds. The writer produces the same bytes as
 * memberlist, and the reader accepts what memberlist accepts. The reader never allocates memory for a length
 * in a header before it has seen that much data.
 */
import { assert } from '../assert.ts';
import { DecodeError } from './decode-error.ts';
import { decodeText, encodeText } from './lossless-text.ts';
import { scanValue } from './msgpack-scan.ts';

const twoTo32 = 0x1_0000_0000;

/**
 * Maximum total number of array and map elements in one message. It limits memory, because one byte of a
 * message can decode to an object of 100 bytes.
 */
const elementsMax = 0x4_0000;

export class MsgpackWriter {
  #bytes: Uint8Array;
  #length = 0;

  constructor(bytesExpected = 256) {
    this.#bytes = new Uint8Array(bytesExpected);
  }

  /** The bytes written so far, as a view that becomes invalid with the next write. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
  }

  /** Appends bytes as they are, without a MessagePack header. */
  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  nil(): void {
    this.byte(0xc0);
  }

  bool(value: boolean): void {
    this.byte(value ? 0xc3 : 0xc2);
  }

  /** Writes an integer in the shortest format. Signed formats are used only for negative values. */
  int(value: number): void {
    assert(Number.isSafeInteger(value), `${value} is not an integer`);
    if (value >= 0) this.#unsigned(value);
    else this.#negative(value);
  }

  /** Writes a 64-bit float. It always takes nine bytes, even for 0. */
  float(value: number): void {
    this.byte(0xcb);
    this.#reserve(8);
    new DataView(this.#bytes.buffer).setFloat64(this.#length, value);
    this.#length += 8;
  }

  bin(bytes: Uint8Array): void {
    this.#rawHeader(bytes.length);
    this.raw(bytes);
  }

  text(text: string): void {
    if (!this.#shortAscii(text)) this.bin(encodeText(text));
  }

  arrayHeader(count: number): void {
    this.#header(count, 0x90, 0xdc);
  }

  mapHeader(count: number): void {
    this.#header(count, 0x80, 0xde);
  }

  #unsigned(value: number): void {
    if (value < 0x80) this.byte(value);
    else if (value <= 0xff) this.#sized(0xcc, 1, value);
    else if (value <= 0xffff) this.#sized(0xcd, 2, value);
    else if (value < twoTo32) this.#sized(0xce, 4, value);
    else this.#wide(0xcf, value);
  }

  #negative(value: number): void {
    if (value >= -0x20) this.byte(value & 0xff);
    else if (value >= -0x80) this.#sized(0xd0, 1, value);
    else if (value >= -0x8000) this.#sized(0xd1, 2, value);
    else if (value >= -0x8000_0000) this.#sized(0xd2, 4, value);
    else this.#wide(0xd3, value);
  }

  #rawHeader(length: number): void {
    if (length < 32) this.byte(0xa0 | length);
    else if (length <= 0xffff) this.#sized(0xda, 2, length);
    else this.#sized(0xdb, 4, length);
  }

  /**
   * Writes an array or map header. The type byte is `small` for up to 15 elements, `wide` for a 16-bit count,
   * and `wide + 1` for a 32-bit count.
   */
  #header(count: number, small: number, wide: number): void {
    if (count < 16) this.byte(small | count);
    else if (count <= 0xffff) this.#sized(wide, 2, count);
    else this.#sized(wide + 1, 4, count);
  }

  #sized(head: number, size: 1 | 2 | 4, value: number): void {
    this.#reserve(5);
    this.#bytes[this.#length++] = head;
    for (let shift = (size - 1) * 8; shift >= 0; shift -= 8) this.#bytes[this.#length++] = value >>> shift;
  }

  #wide(head: number, value: number): void {
    this.byte(head);
    this.#reserve(8);
    new DataView(this.#bytes.buffer).setBigInt64(this.#length, BigInt(value));
    this.#length += 8;
  }

  /**
   * Fast path that writes ASCII text of fewer than 32 characters, such as names and keys. For other text, it
   * writes nothing and returns false.
   */
  #shortAscii(text: string): boolean {
    if (text.length >= 32) return false;
    this.#reserve(1 + text.length);
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) return false;
      this.#bytes[this.#length + 1 + i] = unit;
    }
    this.#bytes[this.#length] = 0xa0 | text.length;
    this.#length += 1 + text.length;
    return true;
  }

  #reserve(count: number): void {
    const needed = this.#length + count;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    grown.set(this.bytes);
    this.#bytes = grown;
  }
}

/**
 * Reads MessagePack values in sequence. Every method throws `DecodeError` if the next value has the wrong
 * type or is incomplete.
 */
export class MsgpackReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #position: number;
  #elementsLeft = elementsMax;

  constructor(bytes: Uint8Array, position = 0) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#position = position;
  }

  /** Size of the whole input in bytes. */
  get length(): number {
    return this.#bytes.length;
  }

  get position(): number {
    return this.#position;
  }

  /** If the next value is nil, skips it and returns true. */
  takeNil(): boolean {
    if (this.#peek() !== 0xc0) return false;
    this.#position += 1;
    return true;
  }

  /** Reads a boolean. The integers 0 and 1 are accepted too. */
  bool(): boolean {
    const head = this.#peek();
    if (head !== 0xc2 && head !== 0xc3) return this.int(0, 1) === 1;
    this.#position += 1;
    return head === 0xc3;
  }

  /**
   * Reads an integer between `min` and `max`. Like memberlist, it accepts every integer format, but no
   * floats.
   */
  int(min: number, max: number): number {
    const value = this.#number(false);
    if (value < min || value > max) throw new DecodeError('out-of-range');
    return value;
  }

  /** Reads a float. Integers are accepted too. */
  float(): number {
    return this.#number(true);
  }

  /** Reads a string. Like memberlist, it accepts the formats raw and str, but not bin. */
  text(): string {
    const length = this.#rawLength(false);
    const start = this.#take(length);
    return decodeText(this.#bytes, start, start + length);
  }

  /** Reads a byte string in the format raw, str or bin, or as an array of integers. */
  bin(): Uint8Array {
    const head = this.#peek();
    if ((head & 0xf0) === 0x90 || head === 0xdc || head === 0xdd) return this.#byteArray();
    const length = this.#rawLength(true);
    const start = this.#take(length);
    return this.#bytes.subarray(start, start + length);
  }

  /**
   * Reads an array header and returns the number of elements. Throws if that number exceeds the number of
   * remaining bytes.
   */
  arrayHeader(): number {
    return this.#count(0x90, 0xdc, 1);
  }

  mapHeader(): number {
    return this.#count(0x80, 0xde, 2);
  }

  /**
   * Reads a map key and returns its index in `keys`, or -1 if it is unknown. For speed, the key at index
   * `guess` is tried first.
   */
  key(keys: readonly Uint8Array[], guess: number): number {
    const length = this.#rawLength(false);
    const start = this.#take(length);
    if (guess < keys.length && this.#equals(start, length, keys[guess]!)) return guess;
    return keys.findIndex((key) => this.#equals(start, length, key));
  }

  /** Skips one value of any type. */
  skip(): void {
    this.#position = scanValue(this.#bytes, this.#position);
  }

  #equals(start: number, length: number, key: Uint8Array): boolean {
    if (length !== key.length) return false;
    for (let i = 0; i < length; i++) if (this.#bytes[start + i] !== key[i]) return false;
    return true;
  }

  #byteArray(): Uint8Array {
    const bytes = new Uint8Array(this.arrayHeader());
    for (let i = 0; i < bytes.length; i++) bytes[i] = this.int(0, 0xff);
    return bytes;
  }

  #number(floats: boolean): number {
    const head = this.#bytes[this.#take(1)]!;
    if (head < 0x80) return head;
    if (head >= 0xe0) return head - 0x100;
    switch (head) {
      case 0xca:
      case 0xcb: {
        if (!floats) throw new DecodeError('bad-type');
        return head === 0xca ? this.#view.getFloat32(this.#take(4)) : this.#view.getFloat64(this.#take(8));
      }
      case 0xcc:
        return this.#view.getUint8(this.#take(1));
      case 0xcd:
        return this.#view.getUint16(this.#take(2));
      case 0xce:
        return this.#view.getUint32(this.#take(4));
      case 0xcf:
        return wideNumber(this.#view.getBigUint64(this.#take(8)));
      case 0xd0:
        return this.#view.getInt8(this.#take(1));
      case 0xd1:
        return this.#view.getInt16(this.#take(2));
      case 0xd2:
        return this.#view.getInt32(this.#take(4));
      case 0xd3:
        return wideNumber(this.#view.getBigInt64(this.#take(8)));
      default:
        throw new DecodeError('bad-type');
    }
  }

  #rawLength(binAllowed: boolean): number {
    const head = this.#bytes[this.#take(1)]!;
    if (head >= 0xa0 && head <= 0xbf) return head & 0x1f;
    if (head === 0xd9 || (binAllowed && head === 0xc4)) return this.#view.getUint8(this.#take(1));
    if (head === 0xda || (binAllowed && head === 0xc5)) return this.#view.getUint16(this.#take(2));
    if (head === 0xdb || (binAllowed && head === 0xc6)) return this.#view.getUint32(this.#take(4));
    throw new DecodeError('bad-type');
  }

  #count(small: number, wide: number, bytesEach: number): number {
    const head = this.#bytes[this.#take(1)]!;
    let count: number;
    if ((head & 0xf0) === small) count = head & 0x0f;
    else if (head === wide) count = this.#view.getUint16(this.#take(2));
    else if (head === wide + 1) count = this.#view.getUint32(this.#take(4));
    else throw new DecodeError('bad-type');
    if (count * bytesEach > this.#bytes.length - this.#position) throw new DecodeError('truncated');
    this.#elementsLeft -= count;
    if (this.#elementsLeft < 0) throw new DecodeError('too-many');
    return count;
  }

  #peek(): number {
    const head = this.#bytes[this.#position];
    if (head === undefined) throw new DecodeError('truncated');
    return head;
  }

  /** Moves past the next `count` bytes and returns their start. */
  #take(count: number): number {
    const start = this.#position;
    if (count > this.#bytes.length - start) throw new DecodeError('truncated');
    this.#position = start + count;
    return start;
  }
}

function wideNumber(value: bigint): number {
  const number = Number(value);
  if (!Number.isSafeInteger(number)) throw new DecodeError('out-of-range');
  return number;
}
