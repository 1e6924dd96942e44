/**
 * Moves the agents of a stopping server to the other servers while it still serves them. If the server just
 * closed their connections, thousands of handshakes at once would delay all events for minutes.
 */
import type { ServerLoad } from '../../../proto/rpc/rpc.ts';
import { every, onAbort } from '../../../proto/runtime/tasks/tasks.ts';
import { type MovePorts, moveAgents, otherLoads } from './moves.ts';

export interface DrainPorts extends MovePorts {
  /** The time since this server last had a leader; 0 while it has one. */
  leaderlessMs(): number;
  giveUpLeadership(): Promise<void>;
  closeRemotePort(): void;
}

/**
 * The time for all moves, such as 7 s for 100 agents. It depends on their number, so that a dead connection
 * does not hold up a small cluster. `TimeoutStopSec` of the systemd unit must be longer than `maxMs`.
 */
const timeLimit = { baseMs: 2_000, perAgentMs: 50, maxMs: 120_000 };
/** So many handshakes fit into the other servers' time budget for callers that have yet to authenticate. */
const movesAtOnce = 64;
/** Further passes are for agents that have connected meanwhile, or have tried during an election. */
const passesMax = 3;
/** An agent moves only to a server with a leader. After this time, the cluster has probably no quorum. */
const leaderlessMsMax = 10_000;
const pollMs = 1_000;

/** Resolves when no more agents move, when the time is up, or when `cutShort` aborts. */
export async function drain(ports: DrainPorts, cutShort: AbortSignal): Promise<void> {
  const { clock, logger } = ports;
  if (ports.agents().length === 0 || ports.leaderlessMs() > 0) return;
  const loads = await remainingServers(ports);
  const hasRemotePort = loads.some((load) => load?.remoteAgents !== null);
  // Silent connections come last, because each of them takes up a place until its call times out.
  const movable = () =>
    ports
      .agents()
      .filter(({ isRemote }) => hasRemotePort || !isRemote)
      .sort((a, b) => b.receivedMs() - a.receivedMs());
  const count = movable().length;
  if (loads.length === 0 || count === 0) return;

  const limitMs = Math.min(timeLimit.maxMs, timeLimit.baseMs + count * timeLimit.perAgentMs);
  logger.info(
    `moving the agents to other servers for at most ${Math.ceil(limitMs / 1_000)} s. Send the signal again to stop sooner`,
  );
  if (hasRemotePort) ports.closeRemotePort();
  await ports.giveUpLeadership();

  const end = new AbortController();
  const { signal } = end;
  const timer = clock.after(limitMs, () => end.abort());
  onAbort(cutShort, () => end.abort());
  void every({ clock, signal, intervalMs: pollMs }, async () => {
    if (ports.leaderlessMs() > leaderlessMsMax || (await remainingServers(ports)).length === 0) end.abort();
  });
  const targets = loads.flatMap((load) => (load?.state === 'serving' ? [load] : []));
  await moveAgents(movable(), targets, movesAtOnce, signal);
  // The rest may choose any server. The emptiest one has often just restarted, which gossip may not have told
  // them yet.
  for (let pass = 1; pass < passesMax; pass++) {
    if ((await moveAgents(movable(), [], movesAtOnce, signal)) === 0) break;
  }
  timer.cancel();
  end.abort();
  logger.info(`${Math.max(0, count - movable().length)} of ${count} agents have moved to other servers`);
}

async function remainingServers(ports: MovePorts): Promise<Array<ServerLoad | null>> {
  return (await otherLoads(ports)).filter((load) => load?.state !== 'stopping');
}
