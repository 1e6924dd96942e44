/** `/v1/operator`, `/v1/snapshot`, the web page, and what exists for clients of Consul. */
import { z } from 'zod';
import { autopilotConfig } from '../body-schemas.ts';
import { count } from './catalog-shapes.ts';
import { blocking, type Operations } from './operation.ts';

const text = z.string();
const server = { id: 'Id of the server.', address: 'Its RPC address, instead of the id.' };
const transferLeader = {
  summary: 'Make another server the leader.',
  query: { id: 'Id of the new leader; default: the most up-to-date one.' },
  answer: z.object({ Success: z.boolean() }),
};
const gossipKey = z.object({ Key: text.describe('Gossip key in base64.') });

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
const raftServer = z.object({
  ID: text,
  Node: text,
  Address: text,
  Leader: z.boolean(),
  ProtocolVersion: text,
  Voter: z.boolean(),
});
const keyring = z.object({
  WAN: z.boolean(),
  Datacenter: text,
  Segment: text,
  Messages: z.record(z.string(), text).optional().describe('Members that did not respond.'),
  Keys: z.record(z.string(), count).describe('Number of members that have each key.'),
  PrimaryKeys: z.record(z.string(), count),
  NumNodes: count,
  Rings: z.record(z.string(), z.array(text)).optional(),
});
const usage = z.object({
  Nodes: count,
  Services: count,
  ServiceInstances: count,
  BillableServiceInstances: count,
  ConnectServiceInstances: z.object({}),
});

export const operatorOperations = {
  'GET /v1/operator/raft/configuration': {
    summary: 'The servers in the Raft configuration.',
    answer: z.object({ Servers: z.array(raftServer), Index: count }),
  },
  'DELETE /v1/operator/raft/peer': { summary: 'Remove a server from Raft.', query: server },
  'PUT /v1/operator/raft/voter': { summary: 'Give a server a vote.', query: server },
  'PUT /v1/operator/raft/transfer-leader': transferLeader,
  'POST /v1/operator/raft/transfer-leader': transferLeader,
  'GET /v1/operator/autopilot/health': {
    summary: 'Health of the servers. Status 429 if one is unhealthy.',
    answer: z.object({ Healthy: z.boolean(), FailureTolerance: count, Servers: z.array(serverHealth) }),
  },
  'GET /v1/operator/autopilot/state': {
    summary: 'The same data as `health`, in the form of Consul 1.9 and newer.',
    answer: z.object({
      Healthy: z.boolean(),
      FailureTolerance: count,
      OptimisticFailureTolerance: count,
      Servers: z.record(z.string(), serverState),
      Leader: text,
      Voters: z.array(text),
    }),
  },
  'GET /v1/operator/autopilot/configuration': {
    summary: 'Configuration of autopilot.',
    answer: z.object({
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
    }),
  },
  'PUT /v1/operator/autopilot/configuration': {
    summary: 'Change the configuration of autopilot.',
    query: { cas: '`ModifyIndex` that the client knows: respond false if it has changed.' },
    body: autopilotConfig,
    answer: z.boolean(),
  },
  'GET /v1/operator/usage': {
    summary: 'Numbers of nodes, services and instances.',
    query: blocking,
    answer: z.object({ Usage: z.record(z.string(), usage) }),
  },
  'GET /v1/operator/keyring': {
    summary: 'The gossip keys of all members.',
    query: { rings: 'Also the keys of each member.' },
    answer: z.array(keyring),
  },
  'POST /v1/operator/keyring': { summary: 'Install a gossip key on all members.', body: gossipKey },
  'PUT /v1/operator/keyring': { summary: 'Make an installed gossip key the primary one.', body: gossipKey },
  'DELETE /v1/operator/keyring': { summary: 'Remove a gossip key from all members.', body: gossipKey },
  'GET /v1/snapshot': { summary: 'Save the state of the servers.', answer: 'application/x-gzip' },
  'PUT /v1/snapshot': { summary: 'Restore a saved state.', body: 'application/x-gzip' },
  'GET /v1/kv/{key}': {
    summary: 'Always status 404: there is no key/value store, but clients of Consul may ask for keys.',
    query: blocking,
  },
  'GET /metrics': { summary: 'Metrics for Prometheus.', answer: 'text/plain' },
  'GET /': { summary: "Consul's greeting.", answer: 'text/plain' },
  'GET /status': { summary: 'The public status page.', answer: 'text/html' },
  'GET /ui': { summary: 'The web page.', answer: 'text/html' },
  'GET /ui/{any}': { summary: 'The web page.', answer: 'text/html' },
  'GET /ui/assets/{file}': { summary: 'A file of the web page.', answer: 'text/javascript' },
} satisfies Operations;
