/** What must be true of a cluster within a bounded time after the last fault. */
import { hashOfState } from '../checkers/state.ts';
import type { ServerCluster } from './cluster.ts';
import type { SimServer } from './server.ts';

export function hasConverged(cluster: ServerCluster, present: readonly SimServer[]): boolean {
  return notConverged(cluster, present) === '';
}

/** The first condition that is not met yet; '' when the cluster has converged. */
export function notConverged(cluster: ServerCluster, present: readonly SimServer[]): string {
  const { history, agents, referenceLog, leader } = cluster;
  if (leader === undefined) return `there is no leader (${present.map(describe).join('; ')})`;
  if (history.open > 0) return `${history.open} operations have not ended`;
  for (const agent of agents) {
    if (agent.unacknowledged !== 0)
      return `${agent.name} has ${agent.unacknowledged ?? 'unread'} journal records that are not acknowledged`;
  }
  for (const server of present) {
    const difference = differs(server, leader);
    if (difference !== '') return `${server.name} differs from ${leader.name} in its ${difference}`;
  }
  for (const agent of agents) {
    for (const { at } of agent.subscribers) {
      if (at < referenceLog.last)
        return `a subscriber on ${agent.name} has ${at} of ${referenceLog.last} events`;
    }
    const wrong = wrongRow(agent.name, agent.ownChecks(), leader);
    if (wrong !== '') return wrong;
  }
  return '';
}

function differs(server: SimServer, leader: SimServer): string {
  const one = server.consensus;
  const other = leader.consensus;
  if (one === null || other === null) return 'process';
  const a = one.raftNode.status();
  const b = other.raftNode.status();
  if (a.leader !== b.id) return 'leader';
  if (!isMember(server.id, b.membership)) return 'membership';
  if (b.membership.outgoing !== null) return 'unfinished membership change';
  if (a.lastIndex !== b.lastIndex || a.commit !== b.commit || b.commit !== b.lastIndex) return 'log';
  if (a.applied !== b.applied) return 'applied entries';
  if (one.events.last !== other.events.last) return 'last event';
  if (server !== leader && hashOfState(one.fsm) !== hashOfState(other.fsm)) return 'state';
  return '';
}

function isMember(
  id: string,
  { voters, learners }: { readonly voters: readonly string[]; readonly learners: readonly string[] },
): boolean {
  return voters.includes(id) || learners.includes(id);
}

/** The catalog must have the status of every check of the agent. */
function wrongRow(
  node: string,
  own: readonly { readonly id: string; readonly status: string }[],
  leader: SimServer,
): string {
  const { catalog } = leader.consensus!.fsm.state;
  for (const { id, status } of own) {
    const row = catalog.check(node, id);
    if (row?.status !== status)
      return `${node}/${id} is ${status}, but ${row?.status ?? 'missing'} in the catalog`;
  }
  return '';
}

function describe({ name, host, consensus }: SimServer): string {
  if (!host.running) return `${name} ${host.up ? 'is paused' : 'is down'}`;
  if (consensus === null) return `${name} has not joined a cluster`;
  const { role, term, lastIndex, commit, membership } = consensus.raftNode.status();
  return `${name} ${role} in term ${term}, ${commit}/${lastIndex}, ${membership.voters.length} voters`;
}
