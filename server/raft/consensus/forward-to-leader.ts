/**
 * Runs a request on the leader, whichever server received it. The request runs locally if this server is the
 * leader, and is otherwise forwarded at most once. If there is no leader, the server waits and retries,
 * because most elections take less than two seconds.
 */
import { type ErrorCode, ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Consensus } from './consensus.ts';

export interface ForwardToLeaderPorts {
  readonly id: ServerId;
  readonly clock: Clock;
  /** Returns this server's Raft parts; null while it does not belong to a cluster. */
  consensus(): Consensus | null;
}

/** How long a request waits for a leader, the same as Consul's `rpc_hold_timeout`. */
export const holdMs = 7_000;
/** Delay between two attempts. A change of leader ends the delay early. */
const retryMs = 100;

/**
 * What an error says about the attempt that failed with it.
 *
 *     notWritten   nothing was written: try again
 *     unknown      it may have been written: try again only if a repetition changes nothing
 *     rejected     nothing was written and trying again does not help; an earlier attempt may still have been written
 *     final        the answer to the request itself
 */
const meaning: Readonly<Record<ErrorCode, 'notWritten' | 'unknown' | 'rejected' | 'final'>> = {
  NO_LEADER: 'notWritten',
  NOT_LEADER: 'notWritten',
  OUTCOME_UNKNOWN: 'unknown',
  TIMEOUT: 'unknown',
  CONNECTION_LOST: 'unknown',
  STOPPING: 'unknown',
  CANNOT_WRITE: 'rejected',
  BUSY: 'rejected',
  NO_SERVERS: 'final',
  TOO_MANY_READS: 'final',
  RATE_LIMITED: 'rejected',
  NODE_FULL: 'final',
  TOO_LARGE: 'final',
  STORE_FULL: 'final',
  BAD_REQUEST: 'final',
  NO_GOSSIP: 'final',
  PERMISSION_DENIED: 'final',
  TOKEN_UNKNOWN: 'final',
  NOT_FOUND: 'final',
  AGENT_ERROR: 'final',
  NAME_TAKEN: 'final',
  NODE_ID_IN_USE: 'final',
  NODE_REMOVED: 'final',
  FOREIGN_CLUSTER: 'final',
  PROTOCOL: 'final',
  OFFSET_TRIMMED: 'final',
  OFFSET_FUTURE: 'final',
  INDEX_CHANGED: 'final',
  QUORUM: 'final',
  DISK_DAMAGED: 'final',
  DISK_FOREIGN: 'final',
  VERSION_TOO_OLD: 'final',
  DISK_OUTDATED: 'final',
  DISK_IN_USE: 'final',
  INTERNAL: 'final',
  CANNOT_LISTEN: 'final',
};

/**
 * Whether a request is safe to repeat. A `read` changes nothing. An `idempotent` write has the same effect
 * when it runs twice, such as a write with an Idempotency-Key or a batch of an agent's numbered changes.
 */
export type Idempotency = 'read' | 'idempotent' | 'notIdempotent';

export interface LeaderRequest<T> {
  /** Whether another server has forwarded the request to this server. */
  readonly wasForwarded: boolean;
  readonly idempotency: Idempotency;
  /** Runs the request on this server, which is the leader. May still reject with NOT_LEADER. */
  local(consensus: Consensus): Promise<T>;
  /** Sends the request to the leader. */
  remote(leader: ServerId, timeoutMs: number): Promise<T>;
}

export class ForwardToLeader {
  readonly #ports: ForwardToLeaderPorts;
  readonly #holdMs: number;

  constructor(ports: ForwardToLeaderPorts, hold: number = holdMs) {
    this.#ports = ports;
    this.#holdMs = hold;
  }

  /**
   * Runs the request on the leader. Rejects with NO_LEADER after `holdMs`, with OUTCOME_UNKNOWN, or with the
   * error of the request itself.
   */
  async run<T>(request: LeaderRequest<T>): Promise<T> {
    const { clock } = this.#ports;
    const deadlineMs = clock.nowMs() + this.#holdMs;
    let mayBeWritten = false;
    for (;;) {
      try {
        return await this.#attempt(request, deadlineMs);
      } catch (error) {
        // Do not retry a forwarded request here, because the server that forwarded it does the waiting and
        // retrying.
        if (request.wasForwarded || !isExpected(error)) throw error;
        const isUnknown = meaning[error.code] === 'unknown';
        mayBeWritten ||= isUnknown && request.idempotency !== 'read';
        const mayRetry =
          meaning[error.code] === 'notWritten' ||
          this.#leaderFailed(error) ||
          (isUnknown && request.idempotency !== 'notIdempotent');
        if (!mayRetry || clock.nowMs() + retryMs > deadlineMs) throw errorForClient(error, mayBeWritten);
      }
      await this.#leaderChangeOr(retryMs);
    }
  }

  #attempt<T>(request: LeaderRequest<T>, deadlineMs: number): Promise<T> {
    const consensus = this.#ports.consensus();
    if (consensus === null) throw new ExpectedError('NO_LEADER');
    const { halted, softState } = consensus.raftNode;
    if (halted !== null) throw halted;
    const { leader } = softState;
    if (leader === this.#ports.id) return request.local(consensus);
    if (request.wasForwarded) {
      throw new ExpectedError('NOT_LEADER', undefined, { data: { leader } });
    }
    if (leader === null) throw new ExpectedError('NO_LEADER');
    const timeoutMs = Math.max(retryMs, deadlineMs - this.#ports.clock.nowMs());
    return request.remote(leader, timeoutMs);
  }

  /**
   * Whether the error means that the leader's disk has failed. Nothing was written then, and a retry can
   * succeed once the remaining servers have elected a new leader.
   */
  #leaderFailed(error: ExpectedError): boolean {
    return error.code === 'CANNOT_WRITE' && this.#ports.consensus()?.raftNode.halted === null;
  }

  #leaderChangeOr(timeoutMs: number): Promise<void> {
    const raftNode = this.#ports.consensus()?.raftNode;
    return new Promise((resolve) => {
      const settle = () => {
        timer.cancel();
        unsubscribe?.();
        resolve();
      };
      const timer = this.#ports.clock.after(timeoutMs, settle);
      const unsubscribe = raftNode?.onSoftState(settle);
    });
  }
}

/**
 * Returns the error to report to the API client. NOT_LEADER becomes NO_LEADER. If an earlier attempt may have
 * been written, the error is OUTCOME_UNKNOWN, because a rejected retry does not prove otherwise.
 */
function errorForClient(error: ExpectedError, mayBeWritten: boolean): ExpectedError {
  if (meaning[error.code] === 'final') return error;
  if (mayBeWritten) return new ExpectedError('OUTCOME_UNKNOWN', undefined, { cause: error });
  return meaning[error.code] === 'rejected' || error.code === 'NO_LEADER'
    ? error
    : new ExpectedError('NO_LEADER', undefined, { cause: error });
}
