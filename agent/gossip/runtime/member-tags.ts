/**
 * Builds and reads the gossip tags of an agent. In a Consul cluster, rollcall agents look like Consul client
 * agents. They never have the role `consul`, or a Consul leader would treat them as its servers. Tags that
 * are specific to rollcall begin with `rc_`.
 */
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { commandLevels, consulRevision, consulVersion } from '../../../proto/version.ts';
import type { Member } from '../core/membership.ts';

/**
 * Version of rollcall's gossip extensions, sent in the tag `rc_gossip`. Only rollcall agents have this tag.
 */
const gossipLevel = '1';

export interface LocalTags {
  readonly nodeId: string;
  readonly datacenter: string;
  /** RPC port and `bootstrap_expect` of a server; null for a client agent. */
  readonly server: { readonly port: number; readonly expect: number } | null;
  /** Id of the node whose data directory was copied to this host. Default: none. */
  readonly copyOf?: string | undefined;
  /**
   * HTTP port of a server, if other hosts can reach it. The web pages link to it when the agent that served
   * them is gone. Default: none.
   */
  readonly httpPort?: number | undefined;
  /** Whether the agent enforces ACLs. As in Consul, this is announced in the tag `acls`. Default: false. */
  readonly accessControl?: boolean;
}

export function localTags({
  nodeId,
  datacenter,
  server,
  copyOf,
  httpPort,
  accessControl = false,
}: LocalTags): Readonly<Record<string, string>> {
  return {
    role: 'node',
    dc: datacenter,
    segment: '',
    id: nodeId,
    // Consul's protocol versions, so that `consul members` shows a compatible client.
    vsn: '2',
    vsn_min: '2',
    vsn_max: '3',
    build: `${consulVersion}:${consulRevision}`,
    acls: accessControl ? '1' : '0',
    rc_gossip: gossipLevel,
    ...(server === null ? {} : { rc_port: `${server.port}`, rc_expect: `${server.expect}` }),
    ...(server === null ? {} : { rc_level: `${commandLevels.supported}` }),
    ...(copyOf === undefined ? {} : { rc_copy_of: copyOf }),
    ...(server === null || httpPort === undefined ? {} : { rc_http: `${httpPort}` }),
  };
}

export interface ServerTag {
  readonly rpc: Endpoint;
  readonly expect: number;
}

/**
 * Reads a server's RPC address and `bootstrap_expect` from its tags. Returns null if the member is not a
 * rollcall server.
 */
export function serverAddressFromTags(member: Pick<Member, 'tags' | 'address'>): ServerTag | null {
  const port = Number(member.tags.rc_port);
  if (!Number.isInteger(port) || port < 1 || port > 65_535) return null;
  const expect = Number(member.tags.rc_expect);
  return {
    rpc: { host: member.address.host, port },
    expect: Number.isInteger(expect) && expect > 0 ? expect : 0,
  };
}

/**
 * Returns the version of rollcall in a member's tags, such as `1.0.0`, or null for an agent of Consul or
 * Serf.
 */
export function versionFromTags(tags: Readonly<Record<string, string | undefined>>): string | null {
  return /:rollcall-([\w.+-]{1,64})$/.exec(tags.build ?? '')?.[1] ?? null;
}
