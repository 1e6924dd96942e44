/**
 * Runs `NodeIdCheck`, which detects copied data directories, for this agent: decides when to ask which
 * servers, and logs the result.
 */
import { messageOf } from '../../../proto/errors.ts';
import { makeRpcHost, type StreamNetwork } from '../../../proto/rpc/client.ts';
import type { NodeIdClaim } from '../../../proto/rpc/rpc.ts';
import { compareIntervalMs, scaleFactor } from '../../../proto/rpc/sync-interval.ts';
import type { Clock, Endpoint, Random } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import { isReachable } from '../../../proto/schema/member-report.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { ConflictingNode } from '../../gossip/core/gossip-event.ts';
import type { Member, Membership } from '../../gossip/core/membership.ts';
import { GossipServers } from './gossip-servers.ts';
import { knownServers, type SavedServers } from './known-servers.ts';
import { inUse, NodeIdCheck } from './node-id-check.ts';
import type { ServerLink } from './server-link.ts';

export interface OwnNodeIdPorts {
  readonly config: AgentConfig;
  readonly folder: DataFolder;
  readonly clock: Clock;
  readonly random: Random;
  readonly network: StreamNetwork;
  readonly logger: Logger;
  readonly servers: SavedServers;
  keys(): readonly Uint8Array[];
  /** Secret of the agent's token; undefined while access control is off. */
  token(): string | undefined;
  /**
   * Called with a NODE_ID_IN_USE error when another agent has the same node id and has the right to keep it.
   */
  onInUse(error: Error): void;
  /** Called when another agent has started with both the node id and the node name of this agent. */
  onNameConflict(node: ConflictingNode): void;
}

/**
 * Minimum interval at which the servers are asked about this node id while gossip shows another member with
 * the same id. Asking once is not enough, because that agent may not be connected to a server yet.
 */
const conflictIntervalMs = 3_000;

export class OwnNodeId {
  readonly check: NodeIdCheck;
  readonly #ports: OwnNodeIdPorts;
  #membership: Membership | null = null;
  #copyListener = () => {};
  #removed: Error | null = null;

  constructor(ports: OwnNodeIdPorts) {
    const { config, folder, clock, random, network, logger } = ports;
    this.#ports = ports;
    const rpcHost = makeRpcHost({
      clock,
      random,
      network,
      // Send no node id, or the server would mistake this short-lived connection for the agent's permanent
      // connection.
      identity: () => ({
        kind: 'agent',
        nodeId: '',
        node: config.nodeName,
        clusterId: folder.meta.clusterId ?? '',
      }),
      keys: () => ports.keys(),
      ownToken: () => ports.token(),
      onBug: (error, method) => logger.error(`internal error in ${method}: ${messageOf(error)}`),
    });
    this.check = new NodeIdCheck({
      clock,
      random,
      rpcHost,
      nodeId: folder.meta.nodeId,
      node: config.nodeName,
      isServer: config.server,
      address: config.advertise.host,
      onInUse: (holder) => ports.onInUse(inUse(holder)),
      onRemoved: (error) => {
        this.#removed = error;
      },
      onCopy: (copy) => this.#onCopy(copy),
    });
  }

  /** Checks the node id before gossip announces this agent. Rejects with NODE_ID_IN_USE or NODE_REMOVED. */
  async checkAtStart(): Promise<void> {
    // A freshly generated node id cannot be a copy, so do not ask the servers. Gossip does not run while the
    // agent waits for them, so members that already know this host would declare it failed if a server were
    // slow.
    if (this.#ports.folder.hasNewId) return;
    // A client agent needs only one response, because each server asks the other servers.
    await this.check.askServers(this.#addresses(), this.#ports.config.server ? undefined : 1);
    // A removed node must not start gossip, which would bring it back into the catalog.
    if (this.#removed !== null) throw this.#removed;
    if (this.#ports.folder.meta.isRefusedCopy) this.check.refuseCopy();
  }

  /** Waits until other servers have confirmed the node id, see `ServerContext.confirmId`. */
  confirm(others: number, onWait: () => void): Promise<void> {
    return this.check.confirm(others, () => this.#addresses(), onWait);
  }

  /**
   * Asks the servers at intervals whether another agent has this node id, and also soon after gossip shows
   * another member with the id. `link` is null on a server.
   */
  monitor(membership: Membership, link: ServerLink | null, onCopy: () => void): void {
    const { config, folder, random } = this.#ports;
    this.#membership = membership;
    this.#copyListener = onCopy;
    const ask = () => (link === null ? this.check.askServers(this.#addresses()) : this.check.ask(link));
    const hasOurId = (member: Member) =>
      member.tags.id === folder.meta.nodeId && member.name !== config.nodeName && isReachable(member);
    this.check.repeat(ask, () => {
      const members = membership.members();
      const intervalMs = members.some(hasOurId)
        ? conflictIntervalMs
        : compareIntervalMs * scaleFactor(members.length);
      return intervalMs * (1 + random.unit());
    });
    membership.onChange(({ member }) => {
      if (hasOurId(member)) this.check.askSoon();
    });
  }

  /** Returns the RPC addresses of all known servers, from gossip and from before the restart. */
  #addresses(): Endpoint[] {
    const { config, servers } = this.#ports;
    const now = this.#membership === null ? [] : knownServers(this.#membership, config.datacenter);
    const byText = new Map(
      [...(config.enrollment === null ? servers.found : servers.current()), ...now].map(({ address }) => [
        JSON.stringify(address),
        address,
      ]),
    );
    return [...byText.values()];
  }

  #onCopy(copy: NodeIdClaim): void {
    const { config, logger } = this.#ports;
    logger.warn(
      `the agent ${copy.node} (${copy.address}) has a copy of the data directory of this agent; one of the two will get a new node id`,
      { nodeId: copy.nodeId },
    );
    this.#copyListener();
    if (copy.node === config.nodeName) {
      this.#ports.onNameConflict({ name: copy.node, address: copy.address, id: copy.nodeId });
    }
  }
}
