/** Status of a server, and changes of leadership and membership. */

import { ExpectedError } from '../../../../proto/errors.ts';
import { unpackMessage } from '../../../../proto/raft/encoding.ts';
import type { RpcCalls } from '../../../../proto/rpc/rpc.ts';
import { clusterRpc } from '../../../../proto/schema/rpc/cluster.ts';
import { msUntilFinalized } from '../../../leader/finalize-upgrade.ts';
import type { State } from '../../../state/fsm/state.ts';
import { unconfirmedStop } from '../../../state/fsm/unconfirmed-stop.ts';
import { knownAccess, requireAgent } from '../caller.ts';
import { defineMethods, localRead, type MethodRequest } from '../method.ts';
import { configuredAddresses } from '../peer-addresses.ts';
import { hidden, isOutsider } from '../remote-access.ts';
import { leaderTasksOf, type MethodContext } from './context.ts';

export const clusterMethods = defineMethods(clusterRpc, {
  // As in Consul, the status needs no token. Operators need it to find out why there is no leader, and
  // without a leader no token can be resolved.
  status: {
    access: 'anyone',
    ...localRead,
    handle: (_, request) =>
      knownAccess(request.caller)?.hasCredentials ? statusFor(request) : restricted(statusFor(request)),
  },
  'status.full': {
    access: (_, { caller }) => caller.access().requireCredentials(),
    ...localRead,
    handle: (_, request) => statusFor(request),
  },
  'bootstrap.status': {
    access: 'servers',
    ...localRead,
    handle: (_, { context }) => context.bootstrapStatus(),
  },
  'bootstrap.take': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'idempotent',
    handle: (identity, { context }) => context.acceptIdentity(identity),
  },
  'bootstrap.refuse': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'idempotent',
    handle: ({ version }, { context }) => {
      context.stopAsTooOld(version);
      return {};
    },
  },
  'server.refill': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'notIdempotent',
    handle: async (identity, { context }) => {
      await context.refill(identity);
      return {};
    },
  },
  'snapshot.read': {
    access: 'servers',
    ...localRead,
    handle: (params, { consensus, caller }) => consensus.snapshotter.serve(params, caller.nodeId),
  },
  'cluster.directory': {
    access: (_, { caller }) => requireAgent(caller),
    ...localRead,
    handle: (_, { consensus: { fsm, raftNode } }) => {
      if (raftNode.softState.leader === null) throw new ExpectedError('NO_LEADER');
      const { catalog } = fsm.state;
      const servers = [...configuredAddresses(raftNode.status().membership)].map(([nodeId, address]) => ({
        nodeId,
        name: catalog.nodeById(nodeId)?.name ?? nodeId,
        address,
      }));
      return { servers, nodeCount: catalog.nodeCount };
    },
  },
  'server.clock': {
    access: 'servers',
    ...localRead,
    handle: (_, { consensus }) => consensus.raftNode.wallClock.report(),
  },
  'server.load': { access: 'servers', ...localRead, handle: (_, { context }) => context.load() },
  'server.leave': {
    access: 'servers',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async ({ nodeId }, { context }) => {
      await leaderTasksOf(context).autopilot.remove(nodeId);
      return {};
    },
  },
  // This needs no token, because clock checks and `rollcall doctor` must also work on an agent that has no
  // token yet.
  'leader.time': {
    access: 'anyone',
    runsOn: 'leader',
    idempotency: 'read',
    handle: (_, { context, consensus }) => {
      const wallMs = context.clock.wallMs();
      const { state } = consensus.fsm;
      // The state has the stop only once the first command after the boot is applied.
      const isUnconfirmed =
        consensus.raftNode.wallClock.isAfterBoot || unconfirmedStop(state, wallMs) !== null;
      const { steps, bootStop } = state.clock;
      return {
        wallMs,
        steps,
        bootedWallMs: bootStop?.untilWallMs ?? 0,
        ...(isUnconfirmed && { isUnconfirmed }),
      };
    },
  },
  'raft.messages': {
    access: 'servers',
    handle: ({ messages }, { context, caller }) => {
      // Drop messages whose sender is not the connected server, because Raft trusts the `from` field.
      const own = messages.map(unpackMessage).filter((message) => message?.from === caller.nodeId);
      context.receive(own);
    },
  },
});

/** Leaves out the numbers that would show a stranger when something fails. */
function restricted({ gaps: _, ...full }: RpcCalls['status']['answer']): RpcCalls['status']['answer'] {
  return { ...full, term: 0, commit: 0, applied: 0, firstOffset: 1, lastOffset: 0, isRestricted: true };
}

/**
 * A remote host learns whether there is a leader and how many servers vote, but not their internal addresses.
 */
function statusFor({ context, caller }: MethodRequest): RpcCalls['status']['answer'] {
  const full = status(context);
  const lacking = caller.kind === 'server' ? context.consensus()?.events.lacking : undefined;
  if (lacking !== undefined) return { ...full, lacking };
  if (!isOutsider(caller)) return full;
  return { ...full, leader: full.leader && hidden, peers: full.peers.map(() => hidden) };
}

/** Status of this server, without asking others. */
function status(context: MethodContext): RpcCalls['status']['answer'] {
  const consensus = context.consensus();
  if (consensus === null) return nothingYet;
  const { raftNode, fsm, events, identity } = consensus;
  const raft = raftNode.status();
  const { leader } = raftNode.softState;
  const { addresses, voters } = raft.membership;
  const finalizesInMs = msUntilFinalized(fsm.state, raftNode.clusterMs);
  return {
    leader: leader === null ? '' : (addresses[leader] ?? ''),
    leaderName: leader === null ? '' : (fsm.state.catalog.nodeById(leader)?.name ?? ''),
    peers: voters.map((id) => addresses[id] ?? '').sort(),
    clusterId: identity.clusterId,
    logId: fsm.state.events.logId,
    term: raft.term,
    role: raft.role,
    commit: raft.commit,
    applied: raft.applied,
    firstOffset: events.first,
    lastOffset: events.last,
    gaps: missingOffsets(fsm.state.events),
    level: fsm.state.level,
    timezone: context.notify.timezone(),
    ...(finalizesInMs !== null && { finalizesInMs }),
  };
}

function missingOffsets({ first, gaps }: State['events']): Array<{ from: number; to: number }> {
  const trimmed = first > 1 ? [{ from: 1, to: first - 1 }] : [];
  return [...trimmed, ...gaps.map(({ from, to }) => ({ from, to }))];
}

const nothingYet: RpcCalls['status']['answer'] = {
  leader: '',
  leaderName: '',
  peers: [],
  clusterId: '',
  logId: '',
  term: 0,
  role: 'none',
  commit: 0,
  applied: 0,
  firstOffset: 1,
  lastOffset: 0,
};
