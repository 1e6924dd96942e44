/** The settings and the parts of the server that the leader uses to decide whether nodes are alive. */
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Observation, RpcCalls } from '../../../proto/rpc/rpc.ts';
import type { LeaderContext } from '../context.ts';
import type { Cost } from '../rate-limits.ts';

export interface LivenessLimits {
  /**
   * How long a failed or left node stays in the catalog before the leader removes (reaps) the node. Default:
   * 72 h, as in Consul.
   */
  readonly reconnectTimeoutMs: number;
  /**
   * The time between two comparisons of the whole catalog with the member list of gossip. Default: 60,000.
   */
  readonly compareIntervalMs: number;
}

type ServerCall<Method extends keyof RpcCalls> = (
  server: ServerId,
  params: RpcCalls[Method]['params'],
  timeoutMs: number,
) => Promise<RpcCalls[Method]['answer']>;

export interface LivenessContext
  extends Pick<
    LeaderContext,
    'enrollment' | 'datacenter' | 'clock' | 'logger' | 'gossip' | 'state' | 'clusterMs' | 'propose'
  > {
  /** The node name of this server. */
  readonly name: string;
  /** Whether this server was down recently, and no leader has had the time to log what happened meanwhile. */
  isAfterRestart(): boolean;
  /**
   * Whether access control is on. Any member can announce any name, id and address in gossip, so with access
   * control the leader changes these only when the node's own agent asks.
   */
  readonly hasAccessControl: boolean;
  readonly limits: Partial<LivenessLimits>;
  /**
   * Whether the `leader.elected` event of this term is applied. Until then, the state lacks the period
   * without a leader that has just ended.
   */
  isElectionLogged(): boolean;
  /**
   * Asks an agent for the times in which it did not run. Rejects with an `ExpectedError` when no server gets
   * an answer from the agent.
   */
  runHistory(node: string, nodeId: string): Promise<RpcCalls['agent.runHistory']['answer']>;
  /**
   * Counts a write against the rate limit of a node. Throws RATE_LIMITED if the node has reached that limit.
   */
  chargeNode(node: string, cost: Cost): void;
  voters(): readonly ServerId[];
  /** Asks a server to ping a node (`liveness.probe`). The server may be the leader itself. */
  readonly probe: ServerCall<'liveness.probe'>;
  /**
   * Asks a server to connect to the ports of a host (`node.testPorts`). The server may be the leader itself.
   */
  readonly testPorts: ServerCall<'node.testPorts'>;
  /**
   * Asks a server when it last heard some remote agents (`liveness.contacts`). The server may be the leader
   * itself.
   */
  readonly contacts: ServerCall<'liveness.contacts'>;
  /**
   * Sends observations to whichever server is the leader, and waits some seconds for an election. Rejects
   * with an `ExpectedError`.
   */
  reportToLeader(observations: readonly Observation[]): Promise<unknown>;
}
