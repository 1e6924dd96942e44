/**
 * Operator commands for servers. They run on the leader and are rejected if the cluster would lose its
 * quorum.
 */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ServerId } from '../../../../proto/raft/raft.ts';
import type { ParamsOf, RpcCalls, ServerEntry } from '../../../../proto/rpc/rpc.ts';
import { operatorRpc } from '../../../../proto/schema/rpc/operator.ts';
import { isUp, memberWithId } from '../../../gossip-view.ts';
import { failureTolerance } from '../../../leader/server-health.ts';
import type { Consensus } from '../../../raft/consensus/consensus.ts';
import { transferLeadership } from '../../../raft/consensus/transfer-leadership.ts';
import { openWarnings, type ServerWarning } from '../../../state/fsm/cluster/server-warnings.ts';
import type { State } from '../../../state/fsm/state.ts';
import { defineMethods, leaderRead } from '../method.ts';
import { leaderTasksOf, type MethodContext } from './context.ts';

type Change = 'server.remove' | 'server.promote';

export const operatorMethods = defineMethods(operatorRpc, {
  'server.list': {
    access: 'operator:read',
    ...leaderRead,
    runsOn: ({ stale }) => (stale ? 'any' : 'leader'),
    handle: (_, { context, consensus }) => {
      const servers = entriesOf(consensus);
      const hasLeader = servers.some(({ leader }) => leader);
      return { servers: hasLeader ? servers : servers.map((entry) => withGossipState(entry, context)) };
    },
  },
  'server.health': {
    access: 'operator:read',
    runsOn: 'leader',
    idempotency: 'read',
    handle: (_, { context, consensus }) => healthOf(context, consensus),
  },
  'autopilot.config': {
    access: 'operator:read',
    ...leaderRead,
    handle: (_, { context, consensus }) => {
      const { createIndex = 0, modifyIndex = 0 } = consensus.fsm.state.autopilot ?? {};
      return { ...leaderTasksOf(context).autopilot.config(), createIndex, modifyIndex };
    },
  },
  'autopilot.configure': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async (params, { consensus }) => {
      await consensus.raftNode.propose({ kind: 'autopilot.configure', ...params });
      return {};
    },
  },
  'server.remove': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async (which, { context, consensus }) => {
      const id = serverOf(consensus, which, 'server.remove');
      const ban = (banned: boolean) => consensus.raftNode.propose({ kind: 'server.ban', id, banned });
      // Ban the server before removing it, or autopilot could add it again in between.
      await ban(true);
      try {
        await leaderTasksOf(context).autopilot.remove(id);
      } catch (error) {
        await ban(false);
        throw error;
      }
      return {};
    },
  },
  'server.promote': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async (which, { context, consensus }) => {
      const id = serverOf(consensus, which, 'server.promote');
      if (consensus.fsm.state.bannedServers.has(id)) {
        await consensus.raftNode.propose({ kind: 'server.ban', id, banned: false });
        throw new ExpectedError('BUSY', `${id} is allowed to rejoin; it becomes a voter after catching up`);
      }
      await leaderTasksOf(context).autopilot.addVoter(id);
      return {};
    },
  },
  'leader.transfer': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async ({ to }, { context, consensus }) => {
      await transferLeadership(consensus.raftNode, context.clock, to);
      return {};
    },
  },
  'upgrade.finalize': {
    access: 'operator:write',
    runsOn: 'leader',
    readBarrier: 'default',
    idempotency: 'idempotent',
    handle: async (_, { context }) => ({ isRaised: await leaderTasksOf(context).finalizeUpgrade() }),
  },
});

/**
 * Finds a server by id or address; `server.promote` also finds removed ones. Throws NOT_FOUND with Consul's
 * text.
 */
function serverOf({ raftNode, fsm }: Consensus, { id, address }: ParamsOf<Change>, method: Change): ServerId {
  const { voters, learners, addresses } = raftNode.status().membership;
  const all = [...voters, ...learners, ...(method === 'server.promote' ? fsm.state.bannedServers : [])];
  const found = all.find((each) => (id === '' ? addresses[each] === address : each === id));
  if (found !== undefined) return found;
  const what = id === '' ? `address ${JSON.stringify(address)}` : `id ${JSON.stringify(id)}`;
  throw new ExpectedError('NOT_FOUND', `${what} was not found in the Raft configuration`, { status: 500 });
}

function entriesOf({ raftNode, fsm }: Consensus): ServerEntry[] {
  const { membership } = raftNode.status();
  const { voters, learners, addresses } = membership;
  return [...voters, ...learners].map((id) => ({
    id,
    node: fsm.state.catalog.nodeById(id)?.name ?? '',
    address: addresses[id] ?? '',
    leader: id === raftNode.softState.leader,
    voter: voters.includes(id),
    ...problemsOf(fsm.state, id, id === raftNode.softState.leader),
  }));
}

/**
 * Replaces the recorded state of a server with what gossip knows. Without a leader nothing is recorded, so
 * the catalog still has the servers as alive whose failure has cost the quorum.
 */
function withGossipState({ problem: _, ...entry }: ServerEntry, { gossip }: MethodContext): ServerEntry {
  const member = memberWithId(gossip, entry.id, entry.node);
  if (member === undefined) return { ...entry, problem: 'unreachable' };
  return isUp(member) ? entry : { ...entry, problem: member.state === 'left' ? 'left' : 'failed' };
}

function problemsOf(
  state: Readonly<State>,
  id: ServerId,
  isLeader: boolean,
): Pick<ServerEntry, 'problem' | 'warnings'> {
  const row = state.catalog.nodeById(id);
  // A warning about the whole cluster names the leader that began it. If that server was removed, the warning
  // is listed for this leader.
  const isOfRemovedServer = ({ node, subject }: ServerWarning) =>
    !state.servers.has(subject) && !state.servers.has(state.catalog.node(node)?.id ?? '');
  const open = openWarnings(state).filter(
    (each) => each.subject === id || each.node === row?.name || (isLeader && isOfRemovedServer(each)),
  );
  return {
    ...(open.some(({ kind, subject }) => kind === 'voter' && subject === id) && {
      problem: 'unhealthy' as const,
    }),
    ...(row !== undefined && row.state !== 'alive' && { problem: row.state }),
    ...(open.length > 0 && { warnings: open.map(({ output }) => output) }),
  };
}

function healthOf(context: MethodContext, consensus: Consensus): RpcCalls['server.health']['answer'] {
  const found = new Map(
    leaderTasksOf(context)
      .autopilot.health()
      .map((server) => [server.id, server]),
  );
  const servers = entriesOf(consensus).flatMap((entry) => {
    const server = found.get(entry.id);
    if (server === undefined) return [];
    const { state, healthy, lastContactTicks, lastIndex, stableSinceWallMs } = server;
    const lastContactMs = lastContactTicks < 0 ? -1 : lastContactTicks * consensus.raftNode.tickMs;
    return [{ ...entry, state, healthy, lastContactMs, lastIndex, stableSinceWallMs }];
  });
  const voters = servers.filter((server) => server.voter);
  const tolerance = failureTolerance(voters.length, voters.filter((server) => server.healthy).length);
  return { failureTolerance: tolerance, servers, term: consensus.raftNode.softState.term };
}
