/**
 * Keeps what an enrolled agent must not take from gossip: which servers the cluster has, and how large it is.
 * Any member can invent servers and members, so the agent asks its server.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { compareIntervalMs, scaleFactor } from '../../../proto/rpc/sync-interval.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { Backoff, every } from '../../../proto/runtime/tasks/tasks.ts';
import type { GossipMembership } from '../../gossip/runtime/gossip-client.ts';
import { knownServers, type SavedServers } from './known-servers.ts';

export interface ClusterDirectoryPorts {
  readonly clock: Clock;
  readonly rpc: Pick<Rpc, 'call'>;
  readonly gossip: Pick<GossipMembership, 'member' | 'members' | 'limitMembers' | 'onChange'>;
  readonly savedServers: SavedServers;
  readonly datacenter: string;
}

const tickMs = 1_000;
/**
 * Room in the member list for hosts that have joined since the last answer, and for hosts that the catalog
 * has forgotten.
 */
const spareMembers = 1_024;

export class ClusterDirectory {
  readonly #ports: ClusterDirectoryPorts;
  #nodeCount = Number.POSITIVE_INFINITY;

  constructor(ports: ClusterDirectoryPorts) {
    this.#ports = ports;
  }

  /** The number of members, but at most the number of nodes in the catalog. */
  clusterSize(): number {
    return Math.min(this.#ports.gossip.members().length, this.#nodeCount);
  }

  /**
   * Asks every minute (less often in a large cluster), and sooner while gossip has a server that the last
   * answer lacks.
   */
  run(signal: AbortSignal): Promise<void> {
    const { clock, gossip, savedServers, datacenter } = this.#ports;
    const backoff = new Backoff({ firstMs: tickMs, maxMs: compareIntervalMs });
    let dueMs = 0;
    let retryAtMs = 0;
    const hasUnknown = () => knownServers(gossip, datacenter).length > savedServers.reachable(gossip).length;
    const forMs = () => (backoff.failures > 0 || hasUnknown() ? 0 : dueMs - clock.nowMs());
    const idle = { forMs, onChange: (wake: () => void) => gossip.onChange(wake) };
    return every({ clock, signal, intervalMs: tickMs, idle }, async () => {
      if (!hasUnknown() && clock.nowMs() < dueMs) return backoff.reset();
      if (clock.nowMs() < retryAtMs) return;
      retryAtMs = clock.nowMs() + backoff.nextMs();
      if (await this.#ask()) dueMs = clock.nowMs() + compareIntervalMs * scaleFactor(this.clusterSize());
    });
  }

  async #ask(): Promise<boolean> {
    const { rpc, gossip, savedServers } = this.#ports;
    try {
      const { servers, nodeCount } = await rpc.call('cluster.directory', {}, { timeoutMs: 3_000 });
      if (servers.length > 0) savedServers.replace(servers);
      this.#nodeCount = nodeCount;
      await gossip.limitMembers(2 * nodeCount + spareMembers);
      return true;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return false;
    }
  }
}
