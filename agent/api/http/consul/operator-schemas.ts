/** Schemas of the routes in `operator.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { duration } from '../../../../proto/schema/definitions/duration.ts';

/**
 * Request body with the autopilot configuration. The defaults are those of `server/leader/autopilot.ts`. Keys
 * of Consul Enterprise are accepted but ignored.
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

export const transferResult = z.object({ Success: z.boolean() });
export type LeaderTransfer = JsonOf<typeof transferResult>;

export const finalization = z.object({ Changed: z.boolean() });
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

export const raftConfiguration = z.object({ Servers: z.array(raftServer), Index: count });
export type RaftConfiguration = JsonOf<typeof raftConfiguration>;

export const autopilotHealth = z.object({
  Healthy: z.boolean(),
  FailureTolerance: count,
  Servers: z.array(serverHealth),
});
export type AutopilotHealth = JsonOf<typeof autopilotHealth>;

export const autopilotState = z.object({
  Healthy: z.boolean(),
  FailureTolerance: count,
  OptimisticFailureTolerance: count,
  Servers: z.record(z.string(), serverState),
  Leader: text,
  Voters: z.array(text),
});
export type AutopilotState = JsonOf<typeof autopilotState>;

export const autopilotConfiguration = z.object({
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

export const usageResponse = z.object({ Usage: z.record(z.string(), usage) });
export type Usage = JsonOf<typeof usageResponse>;
