/**
 * Tells whether the events after a cursor's offset are meant for its subscriber. A subscriber need not
 * acknowledge the events that its filter or its token excludes, so the cursor of a healthy subscriber can
 * stay behind the end of the log for any time.
 */
export class CursorProgress {
  /**
   * True once every event between the cursor's offset and the start of the subscriber's stream has been
   * passed to `examine`.
   */
  hasEarlierEvents = false;
  #lastExamined = 0;
  #lastSelected = 0;
  #wait: { readonly quietOffset: number } | undefined;

  /** Notes whether the subscription selects the event at `offset`. */
  examine(offset: number, isSelected: boolean): void {
    this.#lastExamined = Math.max(this.#lastExamined, offset);
    if (isSelected) this.#lastSelected = Math.max(this.#lastSelected, offset);
  }

  /** Notes that the subscription waits at the end of the log, where it examines only the events that may match. */
  noteWait(wait: { readonly quietOffset: number }): void {
    this.examine(this.#wait?.quietOffset ?? 0, false);
    this.#wait = wait;
  }

  /**
   * Returns the offset up to which the subscriber has nothing left to do, for a cursor at the offset
   * `acknowledged`.
   */
  doneOffset(acknowledged: number): number {
    if (!this.hasEarlierEvents || this.#lastSelected > acknowledged) return acknowledged;
    return Math.max(acknowledged, this.#lastExamined, this.#wait?.quietOffset ?? 0);
  }
}
