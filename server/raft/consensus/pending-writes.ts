/** Writes that are not yet durable, in order, and the messages that wait for them. */
import type { RaftMessage } from '../../../proto/raft/raft.ts';

export class PendingWrites {
  readonly #writes: Array<{ readonly token: number; readonly messages: RaftMessage[] }> = [];

  get count(): number {
    return this.#writes.length;
  }

  begin(token: number, messages: readonly RaftMessage[]): void {
    this.#writes.push({ token, messages: [...messages] });
  }

  /**
   * Holds the messages back until the newest pending write is durable. Returns false if no write is pending.
   */
  hold(messages: readonly RaftMessage[]): boolean {
    const newest = this.#writes.at(-1);
    newest?.messages.push(...messages);
    return newest !== undefined;
  }

  /**
   * Marks this write and all earlier ones as durable. Returns the messages that can be sent now, one list per
   * write. Messages of terms before `currentTerm` are dropped: a newer leader may have replaced the entries
   * that they acknowledge while the write was pending.
   */
  end(token: number, currentTerm: number): RaftMessage[][] {
    const count = this.#writes.findLastIndex((write) => write.token <= token) + 1;
    return this.#writes
      .splice(0, count)
      .map(({ messages }) => messages.filter(({ term }) => term >= currentTerm));
  }
}
