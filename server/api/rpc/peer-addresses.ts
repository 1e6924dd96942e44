/**
 * Decides at which addresses this server dials the other servers. Gossip knows a new address before the Raft
 * configuration does, but any member can announce any server at any address.
 */

import { parseAddress } from '../../../proto/parse/address.ts';
import type { Membership, ServerId } from '../../../proto/raft/raft.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { isReachable } from '../../../proto/schema/member-report.ts';
import { type GossipView, memberWithId } from '../../gossip-view.ts';
import type { ServerLinks } from '../../host.ts';
import type { State } from '../../state/fsm/state.ts';

/** RPC port to use for a server address that has no port. */
const defaultPort = 8300;
/** Maximum number of servers outside the Raft configuration that are dialed. */
const candidatesMax = 16;

export interface PeerAddressesPorts {
  readonly id: ServerId;
  readonly gossip: Pick<GossipView, 'members'>;
  readonly links: ServerLinks;
  /**
   * An enrolled server keeps trying the address in the Raft configuration. Otherwise the address from gossip
   * replaces it.
   */
  readonly isEnrolled: boolean;
}

export function configuredAddresses(membership: Membership | undefined): Map<ServerId, Endpoint> {
  const known = Object.entries(membership?.addresses ?? {}).filter(([, text]) => text !== '');
  return new Map(known.map(([id, text]) => [id, parseAddress(text, defaultPort)]));
}

export class PeerAddresses {
  readonly #ports: PeerAddressesPorts;
  readonly #dialed = new Set<ServerId>();

  constructor(ports: PeerAddressesPorts) {
    this.#ports = ports;
  }

  /** The parameters are undefined while this server is in no cluster. */
  update(membership: Membership | undefined, state: Readonly<State> | undefined): void {
    const { id: ownId, gossip, links, isEnrolled } = this.#ports;
    const configured = configuredAddresses(membership);
    const servers = gossip.members().filter((member) => member.server !== null && isReachable(member));
    const rankOf = (name: string) => Number(state?.enrolledNodes.get(name)?.role !== 'server');
    const candidates = servers
      .filter(({ id }) => !configured.has(id))
      .sort((a, b) => rankOf(a.name) - rankOf(b.name))
      .slice(0, candidatesMax);
    const ids = new Set([...configured.keys(), ...candidates.map(({ id }) => id)]);
    for (const id of this.#dialed) {
      if (this.#dialed.size <= ids.size + candidatesMax) break;
      if (ids.has(id) || links.isConnected(id)) continue;
      this.#dialed.delete(id);
      links.forget(id);
    }
    for (const id of ids) {
      if (id === '' || id === ownId) continue;
      const member = memberWithId({ members: () => servers }, id, state?.catalog.nodeById(id)?.name);
      links.setAddress(
        id,
        member?.server?.rpc ?? configured.get(id)!,
        isEnrolled ? configured.get(id) : undefined,
      );
      this.#dialed.add(id);
    }
  }
}
