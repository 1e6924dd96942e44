/**
 * Resolves a conflict in which another agent announces this node's name. As in Serf, the cluster votes on it
 * with a query. This agent only stops if it loses the vote and has just started. An agent that has been
 * running longer keeps the name and reports the conflict. An enrolled agent always does that, because one
 * member can forge all votes.
 */
import { encodeText } from '../../../../proto/gossip/lossless-text.ts';
import { decodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';
import { formatAddress } from '../../../../proto/parse/address.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { ConflictingNode } from '../gossip-event.ts';
import { ipToText } from '../members/addresses.ts';
import type { NodeInfo } from '../members/node-records.ts';
import type { QueryResult } from '../membership.ts';
import { conflictQueryName } from './internal-queries.ts';
import type { Serf } from './serf.ts';

/**
 * How long after its start an agent still gives up its name, and stops, if it loses the vote on a name
 * conflict.
 */
const newNodeMs = 60_000;
const voteIntervalMs = 60_000;

export interface ConflictVoteOptions extends GossipCore {
  readonly serf: Serf;
}

export class ConflictVote {
  readonly #options: ConflictVoteOptions;
  readonly #startedMs: number;
  #votedMs = Number.NEGATIVE_INFINITY;

  constructor(options: ConflictVoteOptions) {
    this.#options = options;
    this.#startedMs = options.timers.nowMs();
  }

  /** Starts a vote on who owns the name. At most one vote is started per minute. */
  start(info: NodeInfo): void {
    const { config, localNode, onEvent, records, serf, timers } = this.#options;
    const nowMs = timers.nowMs();
    if (nowMs - this.#votedMs < voteIntervalMs) return;
    this.#votedMs = nowMs;
    const record = records.intern(info);
    const other = {
      name: info.node,
      address: record === undefined ? 'an invalid address' : formatAddress(record.endpoint),
      id: record?.id ?? '',
    };
    if (config.isEnrolled) {
      onEvent({ kind: 'name-conflict', other });
      return;
    }
    serf.query(
      { name: conflictQueryName, payload: encodeText(localNode.name) },
      { onDone: (result) => this.#onResult(result, other) },
    );
  }

  #onResult({ answers }: QueryResult, other: ConflictingNode): void {
    const { counters, onEvent, timers } = this.#options;
    const votes = answers.filter(({ payload }) => this.#isForLocalNode(payload)).length;
    const isLost = votes < Math.floor(answers.length / 2) + 1;
    counters.add(isLost ? 'name_votes_lost' : 'name_votes_won');
    const isNew = timers.nowMs() - this.#startedMs < newNodeMs;
    const isTaken = isLost && isNew && answers.length > 0;
    onEvent({ kind: isTaken ? 'name-taken' : 'name-conflict', other });
  }

  #isForLocalNode(payload: Uint8Array): boolean {
    const { message } = decodeSerf(payload);
    if (message?.type !== 'serf.conflictResponse' || message.member === null) return false;
    const { host, port } = this.#options.localNode.record.endpoint;
    return ipToText(message.member.addr) === host && message.member.port === port;
  }
}
