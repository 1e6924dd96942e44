/**
 * Decides which messages wait for the disk (docs/internals/raft.md, Durability; thesis 3.8 and 10.2.1).
 *
 * A server that forgets a vote or an acknowledged entry in a crash can elect a second leader or lose a
 * committed entry. So votes and acknowledgements are sent after the write. All other messages are sent at
 * once. In particular a leader sends appends while it still writes the same entries itself.
 */
import type { RaftMessage } from '../../../proto/raft/raft.ts';

/**
 * Whether a message may be sent only after the pending write is durable. `termIsDurable` says whether the
 * sender's current term is already on its disk.
 */
export function waitsForDisk(message: RaftMessage, termIsDurable: boolean): boolean {
  switch (message.type) {
    case 'vote':
      // A vote request states this server's term and last entry, and implies its vote for itself, so all of
      // these must be durable first. Otherwise the candidate could crash, come back with a shorter log, and
      // still be elected by the responses to its earlier request.
      return !message.pre || !termIsDurable;
    case 'voteResponse':
      return (message.granted && !message.pre) || !termIsDurable;
    case 'appendResponse':
      return !message.rejected || !termIsDurable;
    default:
      return !termIsDurable;
  }
}

export class MessageBuffer {
  #immediate: RaftMessage[] = [];
  #afterWrite: RaftMessage[] = [];

  get isEmpty(): boolean {
    return this.#immediate.length === 0 && this.#afterWrite.length === 0;
  }

  add(message: RaftMessage, termIsDurable: boolean): void {
    (waitsForDisk(message, termIsDurable) ? this.#afterWrite : this.#immediate).push(message);
  }

  /**
   * Drops the messages that are waiting for a write. This is called when the term increases, because votes
   * and acknowledgements from an older term are useless.
   */
  dropAfterWrite(): void {
    this.#afterWrite = [];
  }

  take(): { messages: readonly RaftMessage[]; messagesAfterWrite: readonly RaftMessage[] } {
    const taken = { messages: this.#immediate, messagesAfterWrite: this.#afterWrite };
    this.#immediate = [];
    this.#afterWrite = [];
    return taken;
  }
}
