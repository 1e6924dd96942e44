/**
 * `/v1/operator/…`: the servers and their Raft configuration. `raft/voter`, which promotes a learner, and
 * `finalize-upgrade` do not exist in Consul.
 */

import { ExpectedError, isExpected, messageOf } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { consulServiceName } from '../../../../proto/schema/constants.ts';
import { isReachable } from '../../../../proto/schema/member-report.ts';
import { formatDuration } from '../../../../proto/time/duration.ts';
import { consulVersion } from '../../../../proto/version.ts';
import { parseBody } from '../body.ts';
import { rethrowAs500 } from '../consul-errors.ts';
import { blocking } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type {
  AutopilotConfiguration,
  AutopilotHealth,
  AutopilotServer,
  AutopilotState,
  LeaderTransfer,
  RaftConfiguration,
  Usage,
} from './operator-schemas.ts';

const schemas = lazyImport(() => import('./operator-schemas.ts'));

const serverQuery = { id: 'Id of the server.', address: 'RPC address of the server, instead of its id.' };
const transferRoute = {
  summary: 'Makes another server the leader.',
  access: 'operator:write',
  query: { id: 'Id of the new leader; default: the most up-to-date one.' },
  answer: 'transferResult',
  handler: transferLeader,
} as const;

export const operatorRoutes = defineRoutes(schemas, {
  'GET /v1/operator/raft/configuration': {
    summary: 'Lists the servers in the Raft configuration.',
    access: 'operator:read',
    answer: 'raftConfiguration',
    handler: configuration,
  },
  'DELETE /v1/operator/raft/peer': {
    summary: 'Removes a server from the Raft configuration.',
    access: 'operator:write',
    query: serverQuery,
    handler: removePeer,
  },
  'PUT /v1/operator/raft/voter': {
    summary: 'Makes a server a voting member of Raft.',
    access: 'operator:write',
    query: serverQuery,
    handler: addVoter,
  },
  'PUT /v1/operator/raft/transfer-leader': transferRoute,
  'POST /v1/operator/raft/transfer-leader': transferRoute,
  'PUT /v1/operator/finalize-upgrade': {
    summary:
      'Finalizes an upgrade of rollcall, after which the servers can no longer be downgraded to the previous version. In the response, `Changed` is `false` if there was nothing to finalize.',
    access: 'operator:write',
    answer: 'finalization',
    handler: async (_request, { rpc }) =>
      json({ Changed: (await rpc.call('upgrade.finalize', {})).isRaised }),
  },
  'GET /v1/operator/autopilot/health': {
    summary: 'Returns the health of each server. The status is 429 if a server is unhealthy.',
    access: 'operator:read',
    answer: 'autopilotHealth',
    handler: health,
  },
  'GET /v1/operator/autopilot/state': {
    summary: 'Returns the health of each server, in the format of Consul 1.9 and newer.',
    access: 'operator:read',
    answer: 'autopilotState',
    handler: autopilotState,
  },
  'GET /v1/operator/usage': {
    summary: 'Counts the nodes, services and service instances.',
    access: 'operator:read',
    query: blocking,
    answer: 'usageResponse',
    handler: usage,
  },
  'GET /v1/operator/autopilot/configuration': {
    summary: 'Returns the configuration of autopilot.',
    access: 'operator:read',
    answer: 'autopilotConfiguration',
    handler: autopilotConfiguration,
  },
  'PUT /v1/operator/autopilot/configuration': {
    summary: 'Changes the configuration of autopilot.',
    access: 'operator:write',
    query: {
      cas: 'Change the configuration only if it has this `ModifyIndex`. Otherwise the response is `false`.',
    },
    body: 'autopilotConfig',
    answer: 'boolean',
    handler: configureAutopilot,
  },
});

async function configuration(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<RaftConfiguration>> {
  const { servers } = await rpc.call('server.list', { stale: request.has('stale') });
  return json({
    Servers: servers.map(({ id, node, address, leader, voter, problem, warnings }) => ({
      ID: id,
      Node: node || '(unknown)',
      Address: address,
      Leader: leader,
      ProtocolVersion: '3',
      Voter: voter,
      ...(problem && { Problem: problem }),
      ...(warnings && { Warnings: warnings }),
    })),
    Index: 0,
  });
}

async function removePeer(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse> {
  await rpc.call('server.remove', parseServer(request, 'peer to remove')).catch(rethrowAs500);
  return empty();
}

async function addVoter(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse> {
  await rpc.call('server.promote', parseServer(request, 'the learner')).catch(rethrowAs500);
  return empty();
}

async function transferLeader(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<LeaderTransfer>> {
  await rpc.call('leader.transfer', { to: request.get('id') }).catch(rethrowAs500);
  return json({ Success: true });
}

/** Reports the health of the servers. Responds with status 429 if a server is unhealthy, as Consul does. */
async function health(_request: ApiRequest, context: RouteContext): Promise<ApiResponse<AutopilotHealth>> {
  const body = await serverHealth(context);
  return json(body, {}, body.Healthy ? 200 : 429);
}

async function serverHealth({ rpc, gossip }: RouteContext) {
  const { servers, failureTolerance, term } = await rpc.call('server.health', {});
  // A renamed server appears in the gossip member list under both names, with the same node id. Sort
  // reachable members last, so that their entries overwrite the outdated ones in the map.
  const members = (gossip?.membership.members() ?? []).toSorted(
    (a, b) => Number(isReachable(a)) - Number(isReachable(b)),
  );
  const versions = new Map(members.map((member) => [member.tags.id, member.tags.build]));
  return {
    Healthy: servers.every((server) => server.healthy),
    FailureTolerance: failureTolerance,
    Servers: servers.map((server) => ({
      ID: server.id,
      Name: server.node,
      Address: server.address,
      SerfStatus: server.state,
      Version: versions.get(server.id)?.split(':')[0] ?? consulVersion,
      Leader: server.leader,
      LastContact: server.lastContactMs < 0 ? 'never' : `${server.lastContactMs}ms`,
      LastTerm: term,
      LastIndex: server.lastIndex,
      Healthy: server.healthy,
      Voter: server.voter,
      StableSince: new Date(server.stableSinceWallMs).toISOString(),
    })),
  };
}

/** Returns the same data as `/v1/operator/autopilot/health`, in the format of Consul 1.9 and newer. */
async function autopilotState(
  _request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<AutopilotState>> {
  const { Healthy, FailureTolerance, Servers } = await serverHealth(context);
  const servers = Servers.map(({ SerfStatus, Leader, Voter, ...server }): AutopilotServer => {
    const Status = Leader ? 'leader' : Voter ? 'voter' : 'non-voter';
    return { ...server, NodeStatus: SerfStatus, Status, NodeType: 'voter', ReadReplica: false, Meta: {} };
  });
  return json({
    Healthy,
    FailureTolerance,
    OptimisticFailureTolerance: FailureTolerance,
    Servers: Object.fromEntries(servers.map((server) => [server.ID, server])),
    Leader: Servers.find(({ Leader }) => Leader)?.ID ?? '',
    Voters: Servers.filter(({ Voter }) => Voter).map(({ ID }) => ID),
  });
}

/** Returns the numbers of nodes, services and service instances. */
async function usage(request: ApiRequest, { catalog, facts }: RouteContext): Promise<ApiResponse<Usage>> {
  const { rows, headers } = await catalog.read(request, { of: 'services' });
  const { rows: more } = await catalog.readMore(request, { of: 'nodes' });
  const counts = {
    Nodes: more.nodes.length,
    Services: new Set(rows.services.map(({ name }) => name)).size,
    ServiceInstances: rows.services.length,
    // The `consul` service of the servers is not counted.
    BillableServiceInstances: rows.services.filter(({ id }) => id !== consulServiceName).length,
    ConnectServiceInstances: {},
  };
  return json({ Usage: { [facts.datacenter]: counts } }, headers);
}

async function autopilotConfiguration(
  _request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<AutopilotConfiguration>> {
  const config = await rpc.call('autopilot.config', {});
  return json({
    CleanupDeadServers: config.cleanupDeadServers,
    LastContactThreshold: formatDuration(config.lastContactThresholdMs),
    MaxTrailingLogs: config.maxTrailingLogs,
    MinQuorum: config.minQuorum,
    ServerStabilizationTime: formatDuration(config.serverStabilizationTimeMs),
    RedundancyZoneTag: '',
    DisableUpgradeMigration: false,
    UpgradeVersionTag: '',
    CreateIndex: config.createIndex,
    ModifyIndex: config.modifyIndex,
  });
}

/**
 * Changes the autopilot configuration. With `?cas=INDEX`, it responds `false` and changes nothing if the
 * current `ModifyIndex` differs.
 */
async function configureAutopilot(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<boolean>> {
  const cas = request.uint64('cas', (reason) => `Bad request: Error parsing cas value: ${reason}`);
  const { autopilotConfig } = await schemas();
  const input = await parseBody(request, autopilotConfig).catch((error: unknown) => {
    const reason = messageOf(error).replace('Request decode failed: ', '');
    throw new ExpectedError('BAD_REQUEST', `Bad request: Error parsing autopilot config: ${reason}`);
  });
  const config = {
    cleanupDeadServers: input.cleanup_dead_servers,
    lastContactThresholdMs: input.last_contact_threshold,
    maxTrailingLogs: input.max_trailing_logs,
    minQuorum: input.min_quorum,
    serverStabilizationTimeMs: input.server_stabilization_time,
  };
  try {
    await rpc.call('autopilot.configure', { config, ifIndex: cas === null ? null : Number(cas) });
    return json(true);
  } catch (error) {
    if (isExpected(error, 'INDEX_CHANGED')) return json(false);
    throw error;
  }
}

function parseServer(request: ApiRequest, which: string): { id: string; address: string } {
  const id = request.get('id');
  const address = request.get('address');
  if (id === '' && address === '') {
    const message = `Must specify either ?id with the server's ID or ?address with IP:port of ${which}`;
    throw new ExpectedError('BAD_REQUEST', `Bad request: ${message}`);
  }
  if (id === '' || address === '') return { id, address };
  throw new ExpectedError('BAD_REQUEST', 'Bad request: Must specify only one of ?id or ?address');
}
