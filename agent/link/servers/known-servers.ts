/**
 * Saves the last known servers on disk, so that after a restart the agent can connect before gossip has found
 * a server.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Endpoint, StoredValue } from '../../../proto/runtime/host.ts';
import { isReachable } from '../../../proto/schema/member-report.ts';
import type { Member, Membership } from '../../gossip/core/membership.ts';
import { serverAddressFromTags } from '../../gossip/runtime/member-tags.ts';

export interface KnownServer {
  /** The server's node id; '' if only its address is known. */
  readonly nodeId: string;
  readonly name: string;
  /** RPC address. */
  readonly address: Endpoint;
}

/** Maximum number of saved servers, including servers that have failed. */
const savedMax = 16;
/** Maximum number of servers that are taken from gossip, where any member can invent them. */
const announcedMax = 32;

export class SavedServers {
  /** The servers that were saved when this agent last ran. */
  readonly found: readonly KnownServer[];
  readonly #saved: StoredValue<readonly KnownServer[]>;
  readonly #datacenter: string;

  constructor(saved: StoredValue<readonly KnownServer[]>, datacenter: string) {
    this.found = saved.read() ?? [];
    this.#saved = saved;
    this.#datacenter = datacenter;
  }

  /**
   * The servers that gossip reports or has reported, except those that left. On an enrolled host, those that
   * a server has named.
   */
  current(): readonly KnownServer[] {
    return this.#saved.read() ?? [];
  }

  /** The saved servers that gossip lists as reachable at their saved address. */
  reachable(membership: Pick<Membership, 'member'>): readonly KnownServer[] {
    return this.current().filter(({ name, address }) => {
      const member = membership.member(name);
      return (
        member !== undefined &&
        isReachable(member) &&
        isDeepStrictEqual(serverAddressFromTags(member)?.rpc, address)
      );
    });
  }

  replace(servers: readonly KnownServer[]): void {
    const next = servers.slice(0, savedMax);
    if (!isDeepStrictEqual(next, this.current())) this.#saved.write(next);
  }

  /** Saves the servers now, and again whenever gossip reports a change to a server. */
  follow(membership: Membership): void {
    this.#save(membership);
    membership.onChange(({ member }) => {
      if (serverAddressFromTags(member) !== null) this.#save(membership);
    });
  }

  #save(membership: Membership): void {
    const before = this.current();
    const now = knownServers(membership, this.#datacenter);
    const ids = new Set(now.map(({ nodeId }) => nodeId));
    const others = before.filter(
      ({ nodeId, name }) => !ids.has(nodeId) && membership.member(name)?.state !== 'left',
    );
    this.replace([...now, ...others]);
  }
}

/**
 * Caches the servers in each version of the member list. Every agent looks for servers once a second, and the
 * list may have thousands of members.
 */
const serversIn = new WeakMap<readonly Member[], readonly Member[]>();

/** Reachable servers in the datacenter. */
export function knownServers(membership: Pick<Membership, 'members'>, datacenter: string): KnownServer[] {
  const members = membership.members();
  const servers = serversIn.get(members) ?? members.filter(({ tags }) => tags.rc_port !== undefined);
  serversIn.set(members, servers);
  return servers
    .flatMap((member) => {
      const server =
        isReachable(member) && member.tags.dc === datacenter ? serverAddressFromTags(member) : null;
      return server === null
        ? []
        : [{ nodeId: member.tags.id ?? '', name: member.name, address: server.rpc }];
    })
    .slice(0, announcedMax);
}

/**
 * If this agent knows no servers because the servers in gossip belong to another datacenter, returns a text
 * that explains this. Otherwise returns ''.
 */
export function otherDatacenterReason(membership: Pick<Membership, 'members'>, datacenter: string): string {
  const other = membership
    .members()
    .find(
      (member) =>
        isReachable(member) && member.tags.dc !== datacenter && serverAddressFromTags(member) !== null,
    );
  if (other === undefined || knownServers(membership, datacenter).length > 0) return '';
  const { dc = '' } = other.tags;
  return `server ${other.name} is in datacenter "${dc}" and this agent is in "${datacenter}": set datacenter to the same name`;
}
