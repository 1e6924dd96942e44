/**
 * A buffer that collects the bytes of a stream. Above 16 KiB it grows in place instead of by copying, and
 * `clear` returns the memory to the system immediately. With ordinary buffers, a flood of large streams would
 * create several times their size in garbage.
 */

const copiedBytesMax = 16 * 1024;

export class GrowingBuffer {
  readonly #bytesMax: number;
  #storage = new Uint8Array(0);
  #resizable: ArrayBuffer | undefined;
  #length = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Appends a copy of `chunk` and returns all bytes collected so far, which stay valid until `clear`. The
   * caller must keep the total within `bytesMax`.
   */
  append(chunk: Uint8Array): Uint8Array {
    const needed = this.#length + chunk.length;
    if (needed > this.#storage.length)
      this.#grow(Math.min(this.#bytesMax, needed + Math.min(this.#length, copiedBytesMax)));
    this.#storage.set(chunk, this.#length);
    this.#length = needed;
    return this.#storage.subarray(0, needed);
  }

  clear(): void {
    this.#resizable?.resize(0);
    this.#resizable = undefined;
    this.#storage = new Uint8Array(0);
    this.#length = 0;
  }

  #grow(bytes: number): void {
    const old = this.#storage;
    if (bytes <= copiedBytesMax) {
      this.#storage = new Uint8Array(bytes);
    } else {
      this.#resizable ??= new ArrayBuffer(0, { maxByteLength: this.#bytesMax });
      this.#resizable.resize(bytes);
      this.#storage = new Uint8Array(this.#resizable, 0, bytes);
    }
    if (old.buffer !== this.#storage.buffer) this.#storage.set(old);
  }
}
