/**
 * What an agent needs from its cluster, whatever way it takes part in it. `gossip-cluster.ts` implements this
 * for the members of the gossip pool, and `remote-cluster.ts` for remote agents.
 */
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import type { Diagnosis } from '../../../proto/schema/doctor-finding.ts';
import type { HttpGossip } from '../../api/http/context.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { EmbeddedServer } from '../../link/servers/embedded-server.ts';
import type { NodeIdCheck } from '../../link/servers/node-id-check.ts';
import { openRunFile, type RunFile } from '../../link/servers/run-file.ts';
import { RunHistory } from '../../link/servers/run-history.ts';
import type { ServerLink } from '../../link/servers/server-link.ts';
import type { SlowLink } from '../../local/applied/target-checks.ts';
import type { RunningAgent } from '../doctor/cluster.ts';
import type { AgentContext } from './context.ts';

export interface Cluster {
  readonly rpc: Rpc;
  /** The connection to the servers. Null on a server, whose agent calls its own server without a socket. */
  readonly link: ServerLink | null;
  /** The server that runs inside this agent. Null on other agents. */
  readonly server: EmbeddedServer | null;
  /** What API clients can do by gossip. Null if this agent does not gossip. */
  readonly gossip: HttpGossip | null;
  readonly nodeId: Pick<NodeIdCheck, 'isInUse'>;
  /** Set if the network of this host may fail while the agent checks targets; see `TargetChecks`. */
  readonly slowLink?: SlowLink;
  /**
   * Returns the time of the servers in Unix milliseconds. Set if the agent must work with any time on its own
   * clock.
   */
  readonly serversWallMs?: () => number;
  /**
   * Returns the shortest time between two comparisons of this agent's services and checks with the catalog,
   * in milliseconds.
   */
  compareIntervalMs(): number;
  /** Starts to look for other agents with this node id. `onCopy` is called when one has run. */
  monitorNodeId(onCopy: () => void): void;
  /** Set for a remote agent. `onReturn` is called when the leader is about to log that this host is back. */
  monitorAbsence?(onReturn: () => void): void;
  /** Set if the agent tells the servers in its pings that its results are delayed. */
  monitorSync?(isDelayed: () => boolean): void;
  /**
   * Starts the tasks that find the cluster, and find it again after a long absence. Call it when the agent
   * has started.
   */
  startJoining(): void;
  /** Applies a reloaded configuration. */
  configure(config: AgentConfig): void;
  /**
   * Tells the cluster that this agent stops on purpose. With `forGood`, the agent does not rejoin by itself
   * at its next start.
   */
  leave(forGood: boolean): Promise<void>;
  /** Examines the host for `rollcall doctor`. */
  diagnose(agent: RunningAgent): Promise<Diagnosis>;
}

/** No other server dates the power cut of a single server, so its next save follows within a minute. */
const serverIdleMs = 54_000;

/** Reads the record of the previous run. */
export function readLastRun({ config, host, folder }: AgentContext): Promise<RunFile> {
  const { bootId, runtimeFolder } = host;
  const runtime = runtimeFolder && bootId ? { ...runtimeFolder, bootId } : undefined;
  return openRunFile(
    host.directDisk ?? host.disk,
    folder.part('local'),
    runtime,
    config.server ? serverIdleMs : undefined,
  );
}

/** Records from now on when this agent runs. Call it when the cluster can notice the agent. */
export function beginRun(
  {
    host: { clock, bootId = null, bootedMs, previousKill = null },
    identity: { node, nodeId },
    running,
  }: AgentContext,
  file: RunFile,
  lastChangeWallMs: number,
): RunHistory {
  const history = new RunHistory({
    clock,
    file,
    node,
    nodeId,
    bootId,
    bootedMs,
    previousKill,
    lastChangeWallMs,
  });
  // When the agent stops with an error, save that fact without waiting for the write. The disk may be the
  // cause of the error, and must not delay announcing the error to the cluster.
  running.onFailure(async () => void history.end('error'));
  // Parts stop in reverse order, so the run ends just before the part that was started before it.
  running.onStop(() => history.end('stopped'));
  return history;
}

/** Saves the cluster id of a server that has accepted this agent. */
export async function adoptCluster(folder: DataFolder, clusterId: string): Promise<void> {
  // Adopting a different cluster id is safe, because the handshake only accepts another cluster if it was
  // recovered from the old cluster.
  if (clusterId !== '' && folder.meta.clusterId !== clusterId) await folder.update({ clusterId });
}
