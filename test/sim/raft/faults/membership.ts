/**
 * Membership changes, as operators make them: leadership transfers, servers that join, leave or are replaced,
 * other voters.
 */

import type { RaftServer } from '../server.ts';
import type { FaultTools } from './faults.ts';

/** Maximum number of servers in a run. */
const serversMax = 8;

export function injectMembershipFault(tools: FaultTools): string | null {
  const kinds = [
    transfer,
    transfer,
    add,
    leaveAndRejoin,
    leaveAndRejoin,
    replaceServer,
    changeVoters,
    changeVoters,
    isolateNewVoters,
    isolateNewVoters,
  ];
  return tools.random.pick(kinds)(tools);
}

function transfer({ cluster, random }: FaultTools): string | null {
  const { leader } = cluster;
  if (leader === undefined) return null;
  const successor = random.pick(cluster.servers);
  const result = leader.consensus!.raftNode.transferLeadership(successor.id);
  return `${leader.name} transfers leadership to ${successor.name}: ${result}`;
}

function add({ cluster }: FaultTools): string | null {
  if (cluster.servers.length >= serversMax) return null;
  return `${cluster.addServer().name} joins`;
}

/** A server leaves the cluster, stops, and joins again with its disk. */
function leaveAndRejoin({ cluster, random, later }: FaultTools): string | null {
  const server = random.pick(cluster.servers);
  if (!server.host.running || !cluster.leave(server, () => {})) return null;
  later(1_000, 8_000, () => {
    if (server.host.up) server.host.kill();
    later(100, 3_000, () => {
      if (!server.host.up && cluster.servers.includes(server)) server.start();
    });
  });
  return `${server.name} leaves and joins again later`;
}

/** A server leaves for ever, and a new one joins. */
function replaceServer({ cluster, random }: FaultTools): string | null {
  const server = random.pick(cluster.servers);
  if (!server.host.running || cluster.servers.length <= 3) return null;
  const left = cluster.leave(server, () => {
    // It was added again before the answer arrived.
    if (cluster.leader === undefined || membersOf(cluster.leader).includes(server.id)) return;
    cluster.note(`${server.name} was removed`);
    cluster.removeForever(server);
    cluster.addServer();
  });
  return left ? `${server.name} leaves and is replaced` : null;
}

/** Chooses voters and learners at random, in one joint change. */
function changeVoters({ cluster, random }: FaultTools): string | null {
  const { leader } = cluster;
  if (leader === undefined) return null;
  const { raftNode } = leader.consensus!;
  const present = new Set(cluster.servers.map(({ id }) => id));
  const members = random.shuffle(membersOf(leader).filter((id) => present.has(id)));
  const count = random.int(1, members.length + 1);
  const target = { voters: members.slice(0, count), learners: members.slice(count), addresses: {} };
  const result = raftNode.changeMembership(target);
  // A conflicting change at the same time.
  if (random.chance(0.5)) raftNode.changeMembership({ ...target, voters: members, learners: [] });
  const named = target.voters.map((id) => nameOf(cluster.servers, id)).join(' ');
  return `change of the voters to ${named}: ${'refused' in result ? result.refused : `entry ${result.index}`}`;
}

/**
 * Reduces the voters to the leader and at most one other, and cuts them off from the other servers at the
 * same time.
 */
function isolateNewVoters({ cluster, random, later }: FaultTools): string | null {
  const { leader, network, servers } = cluster;
  if (leader === undefined) return null;
  const { raftNode } = leader.consensus!;
  const others = random.shuffle(membersOf(leader).filter((id) => id !== leader.id));
  const count = random.int(0, 2);
  const kept = [leader.id, ...others.slice(0, count)];
  const target = { voters: kept, learners: others.slice(count), addresses: {} };
  const result = raftNode.changeMembership(target);
  for (const { host: one } of servers.filter(({ id }) => kept.includes(id))) {
    for (const { host: other } of servers.filter(({ id }) => !kept.includes(id))) {
      network.cut(one.site, other.site);
      network.cut(other.site, one.site);
    }
  }
  later(200, 4_000, () => network.heal());
  const named = kept.map((id) => nameOf(servers, id)).join(' ');
  return `change of the voters to ${named}, which are cut off from the other servers: ${'refused' in result ? result.refused : `entry ${result.index}`}`;
}

function membersOf(leader: RaftServer): string[] {
  const { voters, learners } = leader.consensus!.raftNode.status().membership;
  return [...voters, ...learners];
}

function nameOf(servers: readonly RaftServer[], id: string): string {
  return servers.find((server) => server.id === id)?.name ?? id;
}
