/**
 * Lets the servers continue without a Raft entry whose application throws, all with the same state.
 *
 *     the entry throws ──▶ the server notes it in meta.json and exits ──▶ the operator skips it ──▶ the server starts again
 *
 * The decision cannot be a Raft command, because no later entry can be applied. So each server has the list of skipped entries in
 * `meta.json`, and sends it with its Raft messages. A server takes over the entries of another server's list unless it has
 * applied them, and it ignores Raft messages while the lists differ. So the servers of a quorum have skipped the same entries.
 */
import { ExpectedError } from '../../proto/errors.ts';
import type { Logger } from '../../proto/logger.ts';
import type { RaftMessage, SkippedEntry } from '../../proto/raft.ts';
import { type EntryFailure, repetitionKey } from '../fsm/entry-failure.ts';
import type { ServerFolder } from '../host.ts';

/** The entry at which this server has stopped. */
export interface FailedEntry extends SkippedEntry {
  /** Why the entry must not be skipped; '' if it may be. */
  readonly obstacle: string;
  /** Receivers that have got the alarm. */
  readonly notified: readonly string[];
}

/** How far a server has come: the index of its last applied entry, and the offset of the last event in its event log. */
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

  /** Null once the entry has been applied or skipped. */
  get failed(): FailedEntry | null {
    return this.#failed;
  }

  /** Why this server ignores the leader; '' if it does not. */
  get problem(): string {
    return this.#problem;
  }

  has(index: number): boolean {
    return this.#list.some((entry) => entry.index === index);
  }

  /** Notes the entry for `skip`. `lastOffset` is the last event in this server's event log. Rejects with CANNOT_WRITE. */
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

  /** Notes that this receiver has got the alarm about the failed entry. Rejects with CANNOT_WRITE. */
  noteNotified(receiver: string): Promise<void> {
    this.#failed &&= { ...this.#failed, notified: [...this.#failed.notified, receiver] };
    return this.#save();
  }

  /** Forgets the failed entry when the server is past it, for example with a corrected version. Rejects with CANNOT_WRITE. */
  forgetFailure(): Promise<void> {
    this.#failed = null;
    return this.#save();
  }

  /** The operator's decision on a stopped server. Can be repeated. Rejects with BAD_REQUEST unless the server has stopped at this entry. */
  async skip(index: number): Promise<void> {
    if (this.has(index)) return;
    const failed = this.#failed;
    const refusal = (reason: string) => new ExpectedError('BAD_REQUEST', `${reason}. Nothing was changed.`);
    if (failed === null) {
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

  /** Adds the list to a batch of messages for another server. */
  attachTo(messages: readonly RaftMessage[]): readonly RaftMessage[] {
    if (this.#list.length === 0) return messages;
    return messages.map((message) => ({ ...message, skipped: this.#list }));
  }

  /**
   * Whether Raft may get this message. Takes over the sender's skipped entries if this server has applied none of them. Raft
   * repeats the messages that are ignored until they are saved; `onFault` is called if that fails.
   */
  admit(
    message: RaftMessage,
    position: Position,
    logger: Logger,
    onFault: (error: unknown) => void,
  ): boolean {
    const theirs = message.skipped ?? [];
    const missing = theirs.filter(({ index }) => !this.has(index));
    // After a restart, the event log can show that an entry was applied before the state machine has come to it again.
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

  /** One write at a time, because each replaces the whole file. */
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
