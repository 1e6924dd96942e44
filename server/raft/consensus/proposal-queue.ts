/**
 * The proposed commands that are waiting to be appended to the Raft log or applied. While a disk write is
 * pending, new commands are collected for the next write, so a slow disk leads to larger writes rather than a
 * longer queue.
 *
 * A proposal ends in one of three ways: it is applied; it is rejected without being written (not the leader,
 * queue full); or it fails with OUTCOME_UNKNOWN because this server lost its leadership and the next leader
 * may still commit it.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import type { Entry, ServerId } from '../../../proto/raft/raft.ts';
import { type Command, encodeCommand } from '../../state/fsm/command.ts';
import type { CommandResult } from '../../state/fsm/outcome.ts';

/** Maximum number of commands that are queued or not yet applied. Further commands are rejected with BUSY. */
export const proposalsMax = 20_000;
/**
 * Maximum size of an encoded command. The largest command is a `rollcall apply` with thousands of
 * definitions.
 */
export const commandBytesMax = 8 * 1024 * 1024;

interface QueuedProposal {
  readonly data: Uint8Array;
  resolve(outcome: CommandResult): void;
  reject(error: ExpectedError): void;
}

interface AppendedProposal extends QueuedProposal {
  readonly term: number;
}

/** The result of `Raft.propose`. */
export type AppendOutcome =
  | { readonly index: number; readonly term: number }
  | { readonly refused: string; readonly leader: ServerId | null };

export class ProposalQueue {
  #queue: QueuedProposal[] = [];
  readonly #appended = new Map<number, AppendedProposal>();

  /** Number of commands that have not been appended to the Raft log yet. */
  get queued(): number {
    return this.#queue.length;
  }

  /**
   * Queues a command for a cluster at this command level, and resolves with its result once it is applied. Rejects with BUSY if the queue is
   * full, or with TOO_LARGE if the command exceeds `bytesMax`.
   */
  add(command: Command, level: number, bytesMax: number = commandBytesMax): Promise<CommandResult> {
    if (this.#queue.length + this.#appended.size >= proposalsMax) {
      return Promise.reject(new ExpectedError('BUSY', `${proposalsMax} writes are waiting at the leader`));
    }
    return new Promise((resolve, reject) => {
      const data = encodeCommand(command, level, { bytesMax });
      this.#queue.push({ data, resolve, reject });
    });
  }

  /** Proposes all queued commands as one batch. */
  append(propose: (data: readonly Uint8Array[]) => AppendOutcome): void {
    if (this.#queue.length === 0) return;
    const batch = this.#queue;
    this.#queue = [];
    const placement = propose(batch.map(({ data }) => data));
    if ('refused' in placement) {
      const error = refusalOf(placement.refused, placement.leader);
      for (const waiting of batch) waiting.reject(error);
      return;
    }
    for (const [i, waiting] of batch.entries()) {
      this.#appended.set(placement.index + i, { term: placement.term, ...waiting });
    }
  }

  /** Settles the proposal that was waiting for this entry, which the state machine has just applied. */
  applied(entry: Entry, outcome: CommandResult | null): void {
    const placed = this.#appended.get(entry.index);
    if (placed === undefined) return;
    this.#appended.delete(entry.index);
    if (placed.term !== entry.term || outcome === null) {
      // Another leader's entry has this index, so ours is lost.
      placed.reject(refusalOf('notLeader', null));
    } else if (outcome.error !== null) {
      placed.reject(new ExpectedError(outcome.error.code, outcome.error.message));
    } else placed.resolve(outcome);
  }

  /**
   * Rejects all proposals because this server is no longer the leader. Appended commands get OUTCOME_UNKNOWN,
   * since the next leader may or may not commit them.
   */
  leadershipLost(leader: ServerId | null): void {
    this.#reject(refusalOf('notLeader', leader), new ExpectedError('OUTCOME_UNKNOWN'));
  }

  /** Rejects all proposals because this server has stopped. */
  stop(error: ExpectedError): void {
    this.#reject(
      error,
      new ExpectedError('OUTCOME_UNKNOWN', `${error.message}; the write may have happened`),
    );
  }

  #reject(queued: ExpectedError, placed: ExpectedError): void {
    const queue = this.#queue;
    const open = [...this.#appended.values()];
    this.#queue = [];
    this.#appended.clear();
    for (const waiting of queue) waiting.reject(queued);
    for (const waiting of open) waiting.reject(placed);
  }
}

function refusalOf(reason: string, leader: ServerId | null): ExpectedError {
  if (reason === 'full')
    return new ExpectedError(
      'BUSY',
      'writes arrive faster than the servers can commit them: try again later',
    );
  return new ExpectedError('NOT_LEADER', undefined, { data: { leader } });
}
