/**
 * Truncates outputs in the middle: the first lines usually name the problem, and the last ones show how the
 * program ended.
 */

import { assert } from '../proto/assert.ts';

const decoder = new TextDecoder('utf-8');
const noBytes = new Uint8Array();

/**
 * Keeps the first and the last bytes of an output, at most `bytesMax` in total. The line that marks the cut
 * does not count toward this limit.
 */
export class OutputBuffer {
  readonly #headBytesMax: number;
  readonly #tailBytesMax: number;
  /**
   * The first and the last bytes of the output. Memory is only allocated as needed, because most outputs are
   * far below the limit.
   */
  #head = noBytes;
  #tail = noBytes;
  #total = 0;

  /** Called after each chunk. */
  onPush: (() => void) | null = null;

  constructor(bytesMax: number) {
    assert(bytesMax > 0, 'an output buffer needs a size');
    this.#headBytesMax = Math.floor(bytesMax / 2);
    this.#tailBytesMax = bytesMax - this.#headBytesMax;
  }

  /** Number of bytes that were pushed. */
  get totalBytes(): number {
    return this.#total;
  }

  push(chunk: Uint8Array): void {
    const forHead = chunk.subarray(0, Math.max(0, this.#headBytesMax - this.#total));
    if (forHead.length > 0) this.#pushHead(forHead);
    this.#total += forHead.length;
    if (chunk.length > forHead.length) this.#pushTail(chunk.subarray(forHead.length));
    this.onPush?.();
  }

  #pushHead(chunk: Uint8Array): void {
    const needed = this.#total + chunk.length;
    if (needed > this.#head.length) {
      const larger = new Uint8Array(Math.min(this.#headBytesMax, 2 * needed));
      larger.set(this.#head);
      this.#head = larger;
    }
    this.#head.set(chunk, this.#total);
  }

  /** Appends to the tail, a ring buffer in which new bytes overwrite the oldest. */
  #pushTail(chunk: Uint8Array): void {
    if (this.#tail === noBytes) this.#tail = new Uint8Array(this.#tailBytesMax);
    const size = this.#tail.length;
    const skipped = Math.max(0, chunk.length - size);
    const kept = chunk.subarray(skipped);
    const start = (this.#total - this.#head.length + skipped) % size;
    const untilEnd = kept.subarray(0, size - start);
    this.#tail.set(untilEnd, start);
    this.#tail.set(kept.subarray(untilEnd.length), 0);
    this.#total += chunk.length;
  }

  /** Frees the memory, and makes the buffer empty. */
  clear(): void {
    this.#head = noBytes;
    this.#tail = noBytes;
    this.#total = 0;
  }

  /**
   * Returns the kept bytes, with a line such as `... cut 900 of 5000 bytes ...` in place of the dropped
   * bytes. UTF-8 characters are not split. Pass `totalBytes` if the output had already been truncated before
   * it was pushed, so that the line shows the original size.
   */
  bytes(totalBytes = this.#total): Uint8Array {
    const size = this.#tail.length;
    if (this.#total <= this.#head.length) return this.#head.slice(0, this.#total);
    const inTail = this.#total - this.#head.length;
    if (inTail <= size) return Buffer.concat([this.#head, this.#tail.subarray(0, inTail)]);
    const start = inTail % size;
    const head = withoutPartEnd(this.#head);
    const tail = withoutPartStart(Buffer.concat([this.#tail.subarray(start), this.#tail.subarray(0, start)]));
    const cutBytes = totalBytes - head.length - tail.length;
    return Buffer.concat([head, Buffer.from(`\n... cut ${cutBytes} of ${totalBytes} bytes ...\n`), tail]);
  }
}

/**
 * Matches the line that replaces the middle of a truncated output, such as `... cut 900 of 5000 bytes ...`.
 */
export const cutLine = /\n\.\.\. cut \d+ of \d+ bytes \.\.\.\n/g;

/**
 * Removes the `... cut N of M bytes ...` line from a truncated output, along with the incomplete words before
 * and after that line.
 */
export function removeCut(text: string): string {
  const [head = '', tail] = text.split(cutLine, 2);
  if (tail === undefined) return text;
  const headEnd = Math.max(head.lastIndexOf(' '), head.lastIndexOf('\n'));
  const tailStart = tail.search(/\s/);
  return `${head.slice(0, headEnd + 1)}${tailStart === -1 ? '' : tail.slice(tailStart)}`;
}

/** Decodes UTF-8. Invalid bytes become U+FFFD. */
export function textOf(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Truncates a text in the middle. */
export function truncateOutput(text: string, bytesMax: number): string {
  // Fast path for short texts: a UTF-16 code unit has at most three bytes in UTF-8.
  if (text.length * 3 <= bytesMax || Buffer.byteLength(text) <= bytesMax) return text;
  const buffer = new OutputBuffer(bytesMax);
  buffer.push(Buffer.from(text));
  return textOf(buffer.bytes());
}

/** The first `bytesMax` bytes, without an incomplete character at the end. */
export function firstBytes(bytes: Uint8Array, bytesMax: number): Uint8Array {
  return bytes.length <= bytesMax ? bytes : withoutPartEnd(bytes.subarray(0, bytesMax));
}

/** Truncates the output that an API client sent for a TTL check, and appends the same note as Consul does. */
export function truncateTtlOutput(output: string, bytesMax: number): string {
  const size = Buffer.byteLength(output);
  if (size <= bytesMax) return output;
  const kept = textOf(firstBytes(Buffer.from(output), bytesMax));
  return `${kept} ... (captured ${bytesMax} of ${size} bytes)`;
}

function withoutPartEnd(bytes: Uint8Array): Uint8Array {
  for (let back = 1; back <= Math.min(4, bytes.length); back++) {
    const byte = bytes[bytes.length - back]!;
    if (byte < 0x80) return bytes;
    // The first byte of a UTF-8 character tells how many bytes the character has.
    if (byte >= 0xc0) {
      const length = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2;
      return back < length ? bytes.subarray(0, bytes.length - back) : bytes;
    }
  }
  return bytes;
}

function withoutPartStart(bytes: Uint8Array): Uint8Array {
  let start = 0;
  while (start < 3 && start < bytes.length && (bytes[start]! & 0xc0) === 0x80) start++;
  return bytes.subarray(start);
}
