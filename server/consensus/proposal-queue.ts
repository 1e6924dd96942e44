/**
 * Commands that wait to be appended or applied. While a write is pending, new commands are collected for the next one, so a
 * slow disk means larger writes and not a longer queue.
 *
 * A proposal is applied, or rejected without being written (not the leader, queue full), or ends with OUTCOME_UNKNOWN when
 * this server stops being leader: the next leader may still commit it.
 */
import { encode } from '../../proto/codec.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { Entry, ServerId } from '../../proto/raft.ts';
import type { Command } from '../fsm/command.ts';
import type { CommandResult } from '../fsm/outcome.ts';

/** Commands that are queued or not yet applied. Beyond it, new ones are rejected with BUSY. */
export const proposalsMax = 20_000;
/** Size of an encoded command. The largest is a full sync of an agent with thousands of checks. */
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

  /** Commands that are not yet appended. */
  get queued(): number {
    return this.#queue.length;
  }

  /** Rejects with BUSY, or with TOO_LARGE beyond `bytesMax`. */
  add(command: Command, bytesMax: number = commandBytesMax): Promise<CommandResult> {
    if (this.#queue.length + this.#appended.size >= proposalsMax) {
      return Promise.reject(new ExpectedError('BUSY', `${proposalsMax} writes are waiting at the leader`));
    }
    return new Promise((resolve, reject) => {
      const data = encode(command, { bytesMax });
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

  /** The state machine has applied this entry. */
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

  /** This server is no longer leader. The next leader may or may not commit the appended commands. */
  leadershipLost(leader: ServerId | null): void {
    this.#reject(refusalOf('notLeader', leader), new ExpectedError('OUTCOME_UNKNOWN'));
  }

  /** This server has stopped. */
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
