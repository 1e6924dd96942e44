/**
 * Tracks the number and total size of outstanding batches of entries, each identified by its last index. The
 * leader uses it to limit its uncommitted entries, and the unacknowledged appends to each follower.
 */
export class BatchSizes {
  bytes = 0;
  #batches: { readonly lastIndex: number; readonly bytes: number }[] = [];
  #first = 0;

  get count(): number {
    return this.#batches.length - this.#first;
  }

  add(lastIndex: number, bytes: number): void {
    this.#batches.push({ lastIndex, bytes });
    this.bytes += bytes;
  }

  /** Removes the batches whose last entry is at or before `index`. */
  removeTo(index: number): void {
    while (this.#first < this.#batches.length && this.#batches[this.#first]!.lastIndex <= index) {
      this.bytes -= this.#batches[this.#first]!.bytes;
      this.#first++;
    }
    if (this.#first * 2 <= this.#batches.length) return;
    this.#batches.splice(0, this.#first);
    this.#first = 0;
  }

  clear(): void {
    this.#batches = [];
    this.#first = 0;
    this.bytes = 0;
  }
}
