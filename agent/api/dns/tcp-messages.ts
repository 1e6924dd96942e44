/** Writes and reads DNS messages over TCP, where each message is preceded by its length in two bytes. */

const lengthBytes = 2;

export function withLength(message: Uint8Array): Buffer {
  const length = Buffer.alloc(lengthBytes);
  length.writeUInt16BE(message.length);
  return Buffer.concat([length, message]);
}

/** Splits a stream into messages. */
export class MessageReader {
  readonly #bytesMax: number;
  #rest: Buffer = Buffer.alloc(0);

  constructor(bytesMax = 65_535) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Adds a chunk of the stream and returns the messages that are now complete. Throws if a message is longer
   * than the maximum.
   */
  add(chunk: Buffer): Buffer[] {
    const messages: Buffer[] = [];
    let bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    while (bytes.length >= lengthBytes) {
      const length = bytes.readUInt16BE(0);
      if (length > this.#bytesMax) throw new RangeError(`a DNS message has ${length} bytes`);
      const end = lengthBytes + length;
      if (bytes.length < end) break;
      messages.push(bytes.subarray(lengthBytes, end));
      bytes = bytes.subarray(end);
    }
    this.#rest = bytes;
    return messages;
  }
}
