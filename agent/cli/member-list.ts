/**
 * The members that `rollcall members` and `rollcall top` show: the gossip members of the agent, completed by
 * what only the servers know. The servers know the remote hosts, the revoked hosts, and the hosts that run
 * although gossip cannot reach them.
 */

import { formatAddress } from '../../proto/parse/address.ts';
import { listedNamesMax } from '../../proto/schema/limits.ts';
import type { ListedNode, RemoteHost } from '../../proto/schema/lists.ts';
import type { ApiMember } from '../api/http/consul/row-schemas.ts';
import { isLiveAgent } from '../api/text/problems.ts';
import { type Api, HttpError } from './http-api.ts';

/** The names of the numbers in `Status`. */
export const memberStates = ['none', 'alive', 'leaving', 'left', 'failed'];
/**
 * How long each request to the servers may take. It is short, because the list is most needed while no server
 * responds.
 */
const timeoutMs = 1_000;
/**
 * The same for a page of remote hosts, for which a server asks the other servers, and which may cross a slow
 * link.
 */
const pageTimeoutMs = 3_000;
const pageRows = 1_000;

export interface ListedMember extends Pick<ApiMember, 'Name' | 'Addr' | 'Port' | 'Status' | 'Tags'> {
  readonly Revoked?: true;
  /**
   * Set if gossip lists the member as failed, but the servers have it as alive. `Status` is then that of
   * alive.
   */
  readonly Unreachable?: true;
  readonly Remote?: RemoteHost;
}

/**
 * Returns the answer to a request about gossip, or null if the agent refuses the request because it is a
 * remote agent.
 */
export async function unlessRemote<Answer>(request: Promise<Answer>): Promise<Answer | null> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof HttpError && error.errorCode === 'NO_GOSSIP') return null;
    throw error;
  }
}

/**
 * Returns the gossip members with the corrections of the servers, and without those that have become remote
 * hosts.
 */
export async function correctMembers(
  members: readonly ApiMember[],
  remoteHosts: Promise<readonly ListedMember[] | null>,
  api: Api,
): Promise<ListedMember[]> {
  const hasFailed = (member: ApiMember) => stateOf(member) === 'failed';
  const [revoked, unreachable, remote] = await Promise.all([
    briefly(api)
      .json('/v1/enrollment/revoked-members')
      .then((names) => new Set(names))
      .catch(() => null),
    readUnreachable(
      api,
      members.filter(hasFailed).map(({ Name }) => Name),
    ),
    remoteHosts.then((hosts) => new Set(hosts?.map(({ Name }) => Name))),
  ]);
  return members
    .filter(({ Name }) => !remote.has(Name))
    .map((member) => {
      if (revoked?.has(member.Name)) return { ...member, Revoked: true };
      if (!hasFailed(member) || !unreachable.has(member.Name)) return member;
      return { ...member, Status: memberStates.indexOf('alive'), Unreachable: true };
    });
}

/**
 * Returns those of the failed gossip members that the servers have as alive. The set is empty if no leader
 * answers, because the catalog may then have missed a failure.
 */
export async function readUnreachable(api: Api, failed: readonly string[]): Promise<Set<string>> {
  const alive = new Set<string>();
  const brief = briefly(api, pageTimeoutMs);
  try {
    if (failed.length === 0 || !(await briefly(api).json('/v1/status/cluster')).Leader) return alive;
    for (let at = 0; at < failed.length; at += listedNamesMax) {
      const name = failed.slice(at, at + listedNamesMax);
      const { Rows } = await brief.json('/v1/lists/nodes', { name });
      for (const { Name } of Rows.filter(isLiveAgent)) if (name.includes(Name)) alive.add(Name);
    }
  } catch {
    // Without an answer of the servers, the state in gossip stands.
  }
  return alive;
}

/** Returns all remote hosts as members, or null if no server answers. */
export async function readRemoteHosts(api: Api): Promise<ListedMember[] | null> {
  const hosts = new Map<string, ListedMember>();
  for (let offset = 0; ; offset += pageRows) {
    const query = { remote: '', contacts: '', offset: `${offset}`, limit: `${pageRows}` };
    const page = await briefly(api, pageTimeoutMs)
      .json('/v1/lists/nodes', query)
      .catch(() => null);
    if (page?.Rows === undefined) return null;
    const found = asMembers(page.Rows);
    for (const host of found) hosts.set(host.Name, host);
    if (found.length < pageRows) return [...hosts.values()];
  }
}

/**
 * Converts the remote hosts among these nodes to members. A remote host has no address and no gossip port.
 */
export function asMembers(nodes: readonly ListedNode[]): ListedMember[] {
  return nodes.flatMap(({ Name, Address, State, Remote }) => {
    if (Remote === undefined) return [];
    const Tags = { dc: Remote.Datacenter, id: Remote.ID };
    return [{ Name, Addr: Address, Port: 0, Status: memberStates.indexOf(State), Tags, Remote }];
  });
}

function briefly(api: Api, ms = timeoutMs): Api {
  return api.inBackground(AbortSignal.timeout(ms));
}

export function stateOf({ Status }: Pick<ApiMember, 'Status'>): string {
  return memberStates[Status] ?? String(Status);
}

/**
 * The catalog has no address of a remote host. The dash keeps the other columns in their places for scripts.
 */
export function addressOf({ Addr, Port, Remote }: ListedMember): string {
  return Remote === undefined ? formatAddress({ host: Addr, port: Port }) : '-';
}

/**
 * Returns "revoked" or "remote", or else "server", "agent" or '' from a member's tags. rollcall servers have
 * the tag `rc_port`, and Consul agents have the tag `role`. Plain Serf agents have neither.
 */
export function typeOf(member: ListedMember): string {
  if (member.Revoked) return 'revoked';
  if (member.Remote !== undefined) return 'remote';
  if (member.Tags.rc_port !== undefined || member.Tags.role === 'consul') return 'server';
  return member.Tags.role === 'node' ? 'agent' : '';
}

/** The headings of the columns that `remoteCells` fills. */
export const remoteHeader = ['Site', 'Server', 'Last contact'];

/**
 * Returns the site of a remote host, and which server last heard from it at what time. `timeText` formats
 * that time.
 */
export function remoteCells(member: ListedMember, timeText: (time: string) => string): string[] {
  const { Remote } = member;
  if (Remote === undefined) return ['', '', ''];
  return [Remote.Site || '-', Remote.Server || '-', Remote.LastContact ? timeText(Remote.LastContact) : '-'];
}
