/**
 * A response that is sent many times, each time with its answers in a new random order, without encoding them
 * again.
 */
import type { Random } from '../../../proto/runtime/host.ts';
import { endOfName, headerBytes, pointerMax } from './message.ts';
import { shuffled } from './selection.ts';

interface AnswerBytes {
  readonly start: number;
  readonly end: number;
  /**
   * Byte offsets of the DNS compression pointers that refer to a name inside this answer, such as its SRV
   * target. They must be updated when the answer moves.
   */
  readonly pointers: number[];
}

export class PreparedResponse {
  readonly #bytes: Buffer;
  readonly #questionEnd: number;
  readonly #answers: AnswerBytes[] = [];

  /**
   * Prepares a response that `ResponseWriter` has built. Returns null if its answers cannot be reordered, for
   * example because they have different names after a CNAME.
   */
  static from(response: Uint8Array): PreparedResponse | null {
    const prepared = new PreparedResponse(response);
    return prepared.#findAnswers() ? prepared : null;
  }

  private constructor(response: Uint8Array) {
    // Allocate outside Node's shared buffer pool. A pooled buffer would keep 8 KiB alive for each cached
    // response.
    this.#bytes = Buffer.alloc(response.length, response);
    this.#questionEnd = endOfName(response, headerBytes) + 4;
  }

  /**
   * Returns the response for `query`, with that query's id and question, and with the answers shuffled.
   * `query` must have the same `queryKey` as the original query.
   */
  for(query: Uint8Array, random: Random): Buffer {
    const bytes = this.#bytes;
    const response = Buffer.from(bytes);
    response[0] = query[0]!;
    response[1] = query[1]!;
    let to = headerBytes;
    // For a few bytes, loops are faster than `copy`.
    for (; to < this.#questionEnd; to++) response[to] = query[to]!;
    for (const { start, end, pointers } of shuffled(this.#answers, random)) {
      for (const at of pointers) response.writeUInt16BE(bytes.readUInt16BE(at) + to - start, at);
      for (let from = start; from < end; from++) response[to++] = bytes[from]!;
    }
    return response;
  }

  #findAnswers(): boolean {
    const bytes = this.#bytes;
    const count = bytes.readUInt16BE(6);
    for (let start = this.#questionEnd; start < bytes.length;) {
      const target = bytes[start]! >= 0xc0 ? bytes.readUInt16BE(start) & pointerMax : 0;
      const nameEnd = target === 0 ? endOfName(bytes, start) : start + 2;
      const end = nameEnd + 10 + bytes.readUInt16BE(nameEnd + 8);
      if (this.#answers.length < count) {
        if (target !== headerBytes) return false;
        this.#answers.push({ start, end, pointers: [] });
      } else if (target > headerBytes) {
        if (this.#answers.at(-1)!.end > pointerMax) return false;
        this.#answers.find((answer) => target < answer.end)!.pointers.push(start);
      }
      start = end;
    }
    return true;
  }
}
