/** What the leader needs to decide about the liveness of nodes. */
import type { ServerId } from '../../proto/raft.ts';
import type { NodeProbe, RpcCalls } from '../../proto/rpc.ts';
import type { LeaderContext } from '../leader/context.ts';

export interface LivenessLimits {
  /** A failed or left node is reaped after this time. Default 72 h, as in Consul. */
  readonly reconnectTimeoutMs: number;
  /** Time between two comparisons of all nodes. Default 60,000. */
  readonly compareIntervalMs: number;
}

export interface LivenessContext
  extends Pick<
    LeaderContext,
    'datacenter' | 'clock' | 'logger' | 'gossip' | 'state' | 'elapsedMs' | 'propose'
  > {
  /** Node name of this server. */
  readonly name: string;
  /** Every member can announce any name, id and address. With access control, only the agent changes those of a node. */
  readonly hasAccessControl: boolean;
  readonly limits: Partial<LivenessLimits>;
  /** Whether the `leader.elected` event of this term is applied. Until then, the state lacks the last time without a leader. */
  isElectionLogged(): boolean;
  /** Calls `agent.runHistory`. Rejects with an `ExpectedError` when no server gets an answer from the agent. */
  runHistory(node: string, nodeId: string): Promise<RpcCalls['agent.runHistory']['answer']>;
  voters(): readonly ServerId[];
  /** Calls `liveness.probe`, also on this server. */
  probe(
    server: ServerId,
    params: RpcCalls['liveness.probe']['params'],
    timeoutMs: number,
  ): Promise<NodeProbe>;
}
