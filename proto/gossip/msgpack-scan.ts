/**
 * Finds the end of a MessagePack value without decoding it. Messages over TCP have no length prefix, so this
 * tells when one is complete. The scan continues when more bytes arrive, and never reads a byte twice.
 */
import { DecodeError } from './decode-error.ts';

/** Maximum nesting depth of arrays and maps. Valid messages have at most five levels. */
const depthMax = 16;

/** Size of the content after the headers 0xca to 0xd8: numbers and small extension types. */
const fixedSizes = [4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 2, 3, 5, 9, 17];
/**
 * Size in bytes of the length field that follows the headers 0xc4 to 0xc9 (bin, ext) and 0xd9 to 0xdf (str,
 * array, map).
 */
const binLengthSizes = [1, 2, 4, 1, 2, 4];
const lengthSizes = [1, 2, 4, 2, 4, 2, 4];

export class ValueScanner {
  /** Number of values still to be scanned in each open array or map, innermost last. */
  readonly #open: number[] = [1];
  readonly #bytesMax: number;
  readonly #start: number;
  #position: number;

  /**
   * Starts a scan at position `start`. `scan` throws `DecodeError` as soon as the headers show that the value
   * is larger than `bytesMax`.
   */
  constructor(start: number, bytesMax: number) {
    this.#start = start;
    this.#position = start;
    this.#bytesMax = bytesMax;
  }

  /**
   * Returns the position after the value, or -1 if the value is incomplete. In that case, call it again with
   * all bytes from the beginning once more have arrived.
   */
  scan(bytes: Uint8Array, end = bytes.length): number {
    while (this.#open.length > 0) {
      if (!this.#skipHeader(bytes, end)) return -1;
    }
    return this.#position <= end ? this.#position : -1;
  }

  /**
   * Skips one header and its content, but not the elements of an array or map. Returns false if the header is
   * incomplete.
   */
  #skipHeader(bytes: Uint8Array, end: number): boolean {
    const at = this.#position;
    if (at >= end) return false;
    const head = bytes[at]!;
    let size = 1;
    let children = 0;
    if (head < 0x80 || head >= 0xe0 || head === 0xc0 || head === 0xc2 || head === 0xc3) {
      // For these types, the first byte is the whole value, so there is nothing more to skip.
    } else if (head <= 0x8f) children = (head & 0x0f) * 2;
    else if (head <= 0x9f) children = head & 0x0f;
    else if (head <= 0xbf) size += head & 0x1f;
    else {
      const fixed = fixedSizes[head - 0xca];
      if (fixed !== undefined) size += fixed;
      else {
        const width = binLengthSizes[head - 0xc4] ?? lengthSizes[head - 0xd9];
        if (width === undefined) throw new DecodeError('bad-type');
        if (at + 1 + width > end) return false;
        let length = 0;
        for (let i = 1; i <= width; i++) length = length * 256 + bytes[at + i]!;
        size += width;
        if (head === 0xdc || head === 0xdd) children = length;
        else if (head === 0xde || head === 0xdf) children = length * 2;
        else size += length + (head >= 0xc7 && head <= 0xc9 ? 1 : 0);
      }
    }
    this.#position = at + size;
    if (this.#position - this.#start + children > this.#bytesMax) throw new DecodeError('too-large');
    this.#count(children);
    return true;
  }

  /**
   * Counts one value of the innermost container as scanned. If the value has children, it becomes the new
   * innermost container.
   */
  #count(children: number): void {
    const innermost = this.#open.length - 1;
    this.#open[innermost]! -= 1;
    if (children > 0) this.#open.push(children);
    if (this.#open.length > depthMax) throw new DecodeError('too-deep');
    while (this.#open.length > 0 && this.#open[this.#open.length - 1] === 0) this.#open.pop();
  }
}

/**
 * Returns the position after the value that starts at `position`. Throws `DecodeError` if the value is
 * incomplete.
 */
export function scanValue(bytes: Uint8Array, position: number): number {
  const end = new ValueScanner(position, Number.POSITIVE_INFINITY).scan(bytes);
  if (end < 0) throw new DecodeError('truncated');
  return end;
}
