/**
 * Spreads client agents evenly over the servers without any coordination: every agent computes the same
 * assignment from the gossip member list. It uses rendezvous hashing with a limit per server, so that few
 * agents change their server when a member joins or fails.
 */
import { createHash } from 'node:crypto';
import { isReachable } from '../../../proto/schema/member-report.ts';
import type { Membership } from '../../gossip/core/membership.ts';
import { knownServers } from './known-servers.ts';

/**
 * Largest number of client agents for which each server is limited to an equal share of the agents. With more
 * agents, hashing alone spreads them evenly enough.
 */
const limitedClientsMax = 200;

/** Name of the server that the client agent `node` should use; undefined if gossip knows none. */
export function assignedServer(
  membership: Pick<Membership, 'members'>,
  datacenter: string,
  node: string,
): string | undefined {
  const servers = knownServers(membership, datacenter).map(({ name }) => name);
  if (servers.length === 0) return undefined;
  const clients: string[] = [];
  for (const member of membership.members()) {
    if (!isReachable(member) || member.tags.dc !== datacenter || servers.includes(member.name)) continue;
    if (clients.push(member.name) > limitedClientsMax) return byPreference(servers, node)[0];
  }
  const share = Math.floor(clients.length / servers.length);
  const counts = new Map(servers.map((server) => [server, 0]));
  for (const client of clients.sort()) {
    const order = byPreference(servers, client);
    const firstBelow = (limit: number) => order.find((server) => counts.get(server)! < limit);
    const server = firstBelow(share) ?? firstBelow(share + 1)!;
    if (client === node) return server;
    counts.set(server, counts.get(server)! + 1);
  }
  return undefined;
}

function byPreference(servers: readonly string[], client: string): string[] {
  return servers
    .map((server) => ({ server, hash: createHash('sha256').update(`${client}\n${server}`).digest('hex') }))
    .sort((a, b) => (a.hash < b.hash ? -1 : 1))
    .map(({ server }) => server);
}
