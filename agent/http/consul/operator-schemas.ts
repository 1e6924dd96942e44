/** Schemas and descriptions of the routes in `operator.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import { duration } from '../../../proto/schema/definitions/duration.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { blocking } from '../openapi/parameters.ts';

/**
 * Request body with the autopilot configuration. The defaults are those of `server/leader/autopilot.ts`. Keys of Consul
 * Enterprise are accepted but ignored.
 */
export const autopilotConfig = z.strictObject({
  cleanup_dead_servers: z.boolean().default(true),
  last_contact_threshold: duration.default(500),
  max_trailing_logs: z.int().nonnegative().default(250),
  min_quorum: z.int().nonnegative().default(0),
  server_stabilization_time: duration.default(10_000),
  redundancy_zone_tag: z.unknown().optional(),
  disable_upgrade_migration: z.unknown().optional(),
  upgrade_version_tag: z.unknown().optional(),
  create_index: z.unknown().optional(),
  modify_index: z.unknown().optional(),
});

const server = { id: 'Id of the server.', address: 'RPC address of the server, instead of its id.' };

const transferLeader = {
  summary: 'Makes another server the leader.',
  query: { id: 'Id of the new leader; default: the most up-to-date one.' },
  answer: z.object({ Success: z.boolean() }),
};
export type LeaderTransfer = JsonOf<typeof transferLeader.answer>;

const finalization = z.object({ Changed: z.boolean() });
export type Finalization = JsonOf<typeof finalization>;

const serverFields = {
  ID: text,
  Name: text,
  Address: text,
  Version: text,
  LastContact: text,
  LastTerm: count,
  LastIndex: count,
  Healthy: z.boolean(),
  StableSince: text,
};

const serverHealth = z.object({
  ...serverFields,
  SerfStatus: text,
  Leader: z.boolean(),
  Voter: z.boolean(),
});

const serverState = z.object({
  ...serverFields,
  NodeStatus: text,
  Status: z.enum(['leader', 'voter', 'non-voter']),
  NodeType: text,
  ReadReplica: z.boolean(),
  Meta: z.object({}),
});
export type AutopilotServer = JsonOf<typeof serverState>;

const raftServer = z.object({
  ID: text,
  Node: text,
  Address: text,
  Leader: z.boolean(),
  ProtocolVersion: text,
  Voter: z.boolean(),
  Problem: z.enum(['left', 'failed', 'unhealthy', 'unreachable']).optional(),
  Warnings: z.array(text).optional(),
});
export type RaftServer = JsonOf<typeof raftServer>;

const usage = z.object({
  Nodes: count,
  Services: count,
  ServiceInstances: count,
  BillableServiceInstances: count,
  ConnectServiceInstances: z.object({}),
});

const raftConfiguration = z.object({ Servers: z.array(raftServer), Index: count });
export type RaftConfiguration = JsonOf<typeof raftConfiguration>;

const autopilotHealth = z.object({
  Healthy: z.boolean(),
  FailureTolerance: count,
  Servers: z.array(serverHealth),
});
export type AutopilotHealth = JsonOf<typeof autopilotHealth>;

const autopilotState = z.object({
  Healthy: z.boolean(),
  FailureTolerance: count,
  OptimisticFailureTolerance: count,
  Servers: z.record(z.string(), serverState),
  Leader: text,
  Voters: z.array(text),
});
export type AutopilotState = JsonOf<typeof autopilotState>;

const autopilotConfiguration = z.object({
  CleanupDeadServers: z.boolean(),
  LastContactThreshold: text,
  MaxTrailingLogs: count,
  MinQuorum: count,
  ServerStabilizationTime: text,
  RedundancyZoneTag: text,
  DisableUpgradeMigration: z.boolean(),
  UpgradeVersionTag: text,
  CreateIndex: count,
  ModifyIndex: count,
});
export type AutopilotConfiguration = JsonOf<typeof autopilotConfiguration>;

const usageResponse = z.object({ Usage: z.record(z.string(), usage) });
export type Usage = JsonOf<typeof usageResponse>;

export const operations = {
  'GET /v1/operator/raft/configuration': {
    summary: 'Lists the servers in the Raft configuration.',
    answer: raftConfiguration,
  },
  'DELETE /v1/operator/raft/peer': {
    summary: 'Removes a server from the Raft configuration.',
    query: server,
  },
  'PUT /v1/operator/raft/voter': { summary: 'Makes a server a voting member of Raft.', query: server },
  'PUT /v1/operator/raft/transfer-leader': transferLeader,
  'POST /v1/operator/raft/transfer-leader': transferLeader,
  'PUT /v1/operator/finalize-upgrade': {
    summary:
      'Finalizes an upgrade of rollcall, after which the servers can no longer be downgraded to the previous version. In the response, `Changed` is `false` if there was nothing to finalize.',
    answer: finalization,
  },
  'GET /v1/operator/autopilot/health': {
    summary: 'Returns the health of each server. The status is 429 if a server is unhealthy.',
    answer: autopilotHealth,
  },
  'GET /v1/operator/autopilot/state': {
    summary: 'Returns the health of each server, in the format of Consul 1.9 and newer.',
    answer: autopilotState,
  },
  'GET /v1/operator/usage': {
    summary: 'Counts the nodes, services and service instances.',
    query: blocking,
    answer: usageResponse,
  },
  'GET /v1/operator/autopilot/configuration': {
    summary: 'Returns the configuration of autopilot.',
    answer: autopilotConfiguration,
  },
  'PUT /v1/operator/autopilot/configuration': {
    summary: 'Changes the configuration of autopilot.',
    query: {
      cas: 'Change the configuration only if it has this `ModifyIndex`. Otherwise the response is `false`.',
    },
    body: autopilotConfig,
    answer: z.boolean(),
  },
} satisfies Operations;
