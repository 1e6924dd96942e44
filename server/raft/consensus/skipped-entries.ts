/**
 * Lets the servers skip a Raft entry that throws when it is applied, while keeping their states identical.
 *
 *   the entry throws ──▶ the server notes it in meta.json and exits ──▶ the operator skips it ──▶ the server starts again
 *
 * The decision to skip cannot be a Raft command, because no later entry can be applied. So each server keeps
 * the list of skipped entries in `meta.json`, and sends it with its Raft messages. A server adopts the
 * entries in another server's list unless it has already applied them, and ignores Raft messages while the
 * two lists differ. As a result, all servers in a quorum have skipped the same entries.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import type { RaftMessage, SkippedEntry } from '../../../proto/raft/raft.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { ServerFolder } from '../../host.ts';
import { type EntryFailure, repetitionKey } from '../../state/fsm/entry-failure.ts';

/** The Raft entry that threw when it was applied, and so stopped this server. */
export interface FailedEntry extends SkippedEntry {
  /** Why the entry must not be skipped; '' if it may be. */
  readonly obstacle: string;
  /** The notification receivers that have been sent the alarm about this entry. */
  readonly notified: readonly string[];
}

/**
 * How far a server has come: the index of its last applied entry, and the offset of the last event that it
 * has published.
 */
export interface Position {
  readonly index: number;
  readonly offset: number;
}

export class SkippedEntries {
  readonly #folder: ServerFolder;
  #list: readonly SkippedEntry[];
  #failed: FailedEntry | null;
  #saved: Promise<void> = Promise.resolve();
  #pendingSaves = 0;
  #problem = '';

  constructor(folder: ServerFolder) {
    this.#folder = folder;
    this.#list = (folder.meta.skippedEntries as SkippedEntry[] | undefined) ?? [];
    this.#failed = (folder.meta.failedEntry as FailedEntry | undefined) ?? null;
  }

  get list(): readonly SkippedEntry[] {
    return this.#list;
  }

  /**
   * The entry at which this server has stopped; null if there is none, or once it has been applied or
   * skipped.
   */
  get failed(): FailedEntry | null {
    return this.#failed;
  }

  /**
   * The reason why this server ignores the leader's Raft messages, or '' if the server accepts them. Messages
   * are ignored while this server and the leader have skipped different log entries.
   */
  get problem(): string {
    return this.#problem;
  }

  has(index: number): boolean {
    return this.#list.some((entry) => entry.index === index);
  }

  /**
   * Saves the failed entry, so that an operator can `skip` it. `lastOffset` is the last event that this
   * server has published. Rejects with CANNOT_WRITE.
   */
  noteFailure({ entry, offset, body }: EntryFailure, lastOffset: number): Promise<void> {
    const { index } = entry;
    let obstacle = '';
    if (entry.kind !== 'command') obstacle = 'it changes the Raft configuration';
    else if (lastOffset > offset)
      obstacle = 'this server has applied it before, and has published later events';
    const notified = this.#failed?.index === index ? this.#failed.notified : [];
    this.#failed = { index, offset, key: body === null ? '' : repetitionKey(body), obstacle, notified };
    return this.#save();
  }

  /** Saves that this receiver has been sent the alarm about the failed entry. Rejects with CANNOT_WRITE. */
  noteNotified(receiver: string): Promise<void> {
    this.#failed &&= { ...this.#failed, notified: [...this.#failed.notified, receiver] };
    return this.#save();
  }

  /**
   * Forgets the failed entry once the server has got past it, for example after an upgrade that fixes the
   * bug. Rejects with CANNOT_WRITE.
   */
  forgetFailure(): Promise<void> {
    this.#failed = null;
    return this.#save();
  }

  /**
   * Marks the failed entry as skipped, on an operator's request while the server is stopped. Repeating the
   * call is harmless. Rejects with BAD_REQUEST unless the server has stopped at this entry and it can be
   * skipped.
   */
  async skip(index: number): Promise<void> {
    if (this.has(index)) return;
    const failed = this.#failed;
    const refusal = (reason: string) => new ExpectedError('BAD_REQUEST', `${reason}. Nothing was changed.`);
    // After a skip, the earlier failure stays noted until a leader lets this server get past the entry.
    if (failed === null || this.has(failed.index)) {
      throw refusal(
        'this server has not stopped at an entry. Start it: it learns of skipped entries from the other servers',
      );
    }
    if (failed.index !== index)
      throw refusal(`this server has stopped at entry ${failed.index}, not ${index}`);
    if (failed.obstacle !== '') throw refusal(`entry ${index} cannot be skipped, because ${failed.obstacle}`);
    this.#list = [...this.#list, { index, offset: failed.offset, key: failed.key }];
    await this.#save();
  }

  /** Attaches the list of skipped entries to a batch of messages for another server. */
  attachTo(messages: readonly RaftMessage[]): readonly RaftMessage[] {
    if (this.#list.length === 0) return messages;
    return messages.map((message) => ({ ...message, skipped: this.#list }));
  }

  /**
   * Whether this message may be passed to Raft, which requires that both servers skip the same entries.
   * Adopts the sender's skipped entries if this server has applied none of them. Messages are ignored until
   * the new list is saved, and Raft sends them again. `onFault` is called if saving fails.
   */
  admit(
    message: RaftMessage,
    position: Position,
    logger: Logger,
    onFault: (error: unknown) => void,
  ): boolean {
    const theirs = message.skipped ?? [];
    const missing = theirs.filter(({ index }) => !this.has(index));
    // Also compare the event offset. After a restart, it can show that an entry was applied before
    // the state machine has replayed that far.
    const applied = missing.find(({ index, offset }) => position.index >= index || position.offset > offset);
    if (applied === undefined && missing.length > 0) {
      for (const { index } of missing)
        logger.warn(`this server will skip Raft log entry ${index}, because server ${message.from} skips it`);
      this.#list = [...this.#list, ...missing];
      this.#save().catch(onFault);
    }
    const onlyOwn = this.#list.find(({ index }) => !theirs.some((entry) => entry.index === index));
    if (message.type === 'heartbeat') {
      const problem = problemOf(applied, onlyOwn);
      if (problem !== '' && problem !== this.#problem)
        logger.error(`this server ignores the leader: ${problem}`);
      this.#problem = problem;
    }
    return applied === undefined && onlyOwn === undefined && this.#pendingSaves === 0;
  }

  /**
   * Saves the skipped entries and the failed entry to `meta.json`. Writes run one at a time, because each
   * replaces the whole file.
   */
  #save(): Promise<void> {
    this.#pendingSaves += 1;
    const saved = this.#saved.then(async () => {
      await this.#folder.update({ skippedEntries: this.#list, failedEntry: this.#failed });
      this.#pendingSaves -= 1;
    });
    this.#saved = saved.catch(() => {});
    return saved;
  }
}

function problemOf(applied: SkippedEntry | undefined, onlyOwn: SkippedEntry | undefined): string {
  if (applied !== undefined)
    return `it has applied Raft log entry ${applied.index}, which the leader has skipped. Replace this server`;
  if (onlyOwn === undefined) return '';
  return `it has skipped Raft log entry ${onlyOwn.index}, and the leader has not. If that lasts for a minute, replace this server`;
}

/** What the operator should do about the failed entry, for the log and the alarm. */
export function repairAdvice({ index, obstacle }: FailedEntry, dataDir: string): string {
  if (obstacle !== '')
    return `The entry cannot be skipped, because ${obstacle}. Start a version of rollcall that can apply it.`;
  return `If the other servers work, replace this server. If they stop too, stop the service on each, run \`rollcall operator skip-entry ${index} --data-dir ${dataDir}\` as the user of the service, and start it again.`;
}
