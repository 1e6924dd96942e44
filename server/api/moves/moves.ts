/** Asks connected agents to move to another server. `drain.ts` and `rebalance.ts` decide when. */
import { isExpected } from '../../../proto/errors.ts';
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Rpc, ServerLoad } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { onAbort } from '../../../proto/runtime/tasks/tasks.ts';
import type { MovableAgent } from '../../host.ts';

export interface MovePorts {
  readonly clock: Clock;
  readonly logger: Logger;
  /** See `ServerTransport.movableAgents`. */
  agents(): MovableAgent[];
  ownLoad(): ServerLoad;
  /** The other servers to which this server has a connection. */
  connectedServers(): readonly ServerId[];
  rpc(server: ServerId): Pick<Rpc, 'call'>;
}

const loadTimeoutMs = 1_000;

/** Asks the connected servers for their load. It is null for a server that does not answer in time. */
export function otherLoads({ connectedServers, rpc }: MovePorts): Promise<Array<ServerLoad | null>> {
  const ask = async (id: ServerId) => {
    try {
      return await rpc(id).call('server.load', {}, { timeoutMs: loadTimeoutMs });
    } catch (error) {
      if (!isExpected(error)) throw error;
      return null;
    }
  };
  return Promise.all(connectedServers().map(ask));
}

/**
 * Asks the agents in their order, and returns how many have moved. At most `atOnce` moves are in progress,
 * so busy servers get their new connections more slowly. Each agent is sent to the target that then has
 * the fewest of its kind. Returns at once when `signal` aborts.
 */
export async function moveAgents(
  agents: readonly MovableAgent[],
  targets: readonly ServerLoad[],
  atOnce: number,
  signal: AbortSignal,
): Promise<number> {
  const counts = {
    client: targets.map(({ name, clientAgents }) => ({ to: name, count: clientAgents })),
    remote: targets.flatMap(({ remoteUrl: to, remoteAgents: count }) =>
      to === null || count === null ? [] : [{ to, count }],
    ),
  };
  let next = 0;
  let moved = 0;
  const moveInTurn = async () => {
    while (next < agents.length && !signal.aborted) {
      const agent = agents[next++]!;
      const [target] = counts[agent.isRemote ? 'remote' : 'client'].sort((a, b) => a.count - b.count);
      if (target !== undefined) target.count += 1;
      if (await agent.move(target?.to)) moved += 1;
    }
  };
  const { promise: aborted, resolve } = Promise.withResolvers<void>();
  const wake = () => resolve();
  onAbort(signal, wake);
  await Promise.race([aborted, Promise.all(Array.from({ length: atOnce }, moveInTurn))]);
  signal.removeEventListener('abort', wake);
  return moved;
}
