/** What must be true of a cluster within a bounded time after the last fault. */
import { hashOfState } from '../checkers/state.ts';
import type { RaftCluster } from './cluster.ts';
import type { RaftServer } from './server.ts';

export function hasConverged(cluster: RaftCluster, present: readonly RaftServer[]): boolean {
  return notConverged(cluster, present) === '';
}

/** The first condition that is not met yet; '' when the cluster has converged. */
export function notConverged(cluster: RaftCluster, present: readonly RaftServer[]): string {
  const { history, checks, subscribers, leader } = cluster;
  const { last } = cluster.system.referenceLog;
  if (leader === undefined) return `there is no leader (${present.map(describe).join('; ')})`;
  if (history.open > 0) return `${history.open} operations have not ended`;
  for (const { name, api } of cluster.system.clients) {
    if (api === null) return `${name} has not started`;
    if (api.journalLength() > 0)
      return `${name} has ${api.journalLength()} journal records that are not acknowledged`;
  }
  for (const server of present) {
    const difference = differs(server, leader);
    if (difference !== '') return `${server.name} differs from ${leader.name} in its ${difference}`;
  }
  const behind = subscribers.find(({ at }) => at < last);
  if (behind !== undefined) return `${behind.name} has ${behind.at} of ${last} events`;
  for (const each of checks) {
    const wrong = wrongRow(each.agent.name, each.current(), leader);
    if (wrong !== '') return wrong;
  }
  return '';
}

function differs(server: RaftServer, leader: RaftServer): string {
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
  leader: RaftServer,
): string {
  const { catalog } = leader.consensus!.fsm.state;
  for (const { id, status } of own) {
    const row = catalog.check(node, id);
    if (row?.status !== status)
      return `${node}/${id} is ${status}, but ${row?.status ?? 'missing'} in the catalog`;
  }
  return '';
}

function describe({ name, host, consensus }: RaftServer): string {
  if (!host.running) return `${name} ${host.up ? 'is paused' : 'is down'}`;
  if (consensus === null) return `${name} has not joined a cluster`;
  const { role, term, lastIndex, commit, membership } = consensus.raftNode.status();
  return `${name} ${role} in term ${term}, ${commit}/${lastIndex}, ${membership.voters.length} voters`;
}
