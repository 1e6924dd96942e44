/**
 * Makes gossip join the servers of the Raft configuration that are missing in this server's member list. A
 * server that restarts during a network split knows only the members on its own side. Gossip reconnects to
 * failed members, but not to unknown members, so without this task the server could wait minutes for a
 * push/pull with a member that happens to know the other side.
 */
import type { Clock } from '../../proto/runtime/host.ts';
import { every } from '../../proto/runtime/tasks/tasks.ts';
import type { GossipView } from '../gossip-view.ts';
import type { State } from '../state/fsm/state.ts';

export interface FindServersPorts {
  /** The node name of this server. */
  readonly name: string;
  readonly clock: Clock;
  readonly gossip: Pick<GossipView, 'member' | 'ping' | 'join'>;
  state(): Pick<State, 'catalog' | 'servers'>;
}

const intervalMs = 5_000;

/** Looks for missing servers every 5 s until `signal` aborts. */
export function findServers(ports: FindServersPorts, signal: AbortSignal): Promise<void> {
  return every({ clock: ports.clock, signal, intervalMs }, async () => {
    const { catalog, servers } = ports.state();
    const rows = [...servers.keys()].flatMap((id) => catalog.nodeById(id) ?? []);
    await Promise.all(rows.map(({ name, address }) => joinIfMissing(ports, name, address)));
  });
}

async function joinIfMissing(
  { name, gossip }: FindServersPorts,
  server: string,
  host: string,
): Promise<void> {
  const self = gossip.member(name);
  if (self === undefined || gossip.member(server) !== undefined) return;
  // The catalog has no gossip ports, so assume that the other server uses the same port as this server. Only
  // the named member answers a ping, so an agent of another cluster at that address is never joined.
  const address = { host, port: self.port };
  const hasAnswered = (await gossip.ping(server, address)) === 'answered';
  // A join would cancel a leave that this server has begun in the meantime.
  if (hasAnswered && gossip.member(name)?.state === 'alive') await gossip.join(address);
}
