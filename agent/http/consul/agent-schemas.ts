/** Schemas and descriptions of the routes in `agent.ts`. */
import { z } from 'zod';
import { anything, count, text, texts } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { filter, maintenance } from '../openapi/parameters.ts';
import { coordinate, member } from './row-schemas.ts';

const items = z.array(z.object({ item: text, id: text, change: text }));

const info = z.object({
  Name: text,
  ID: text,
  Version: text,
  Datacenter: text,
  Server: z.boolean(),
  StartedAt: text,
  UptimeSeconds: count,
  Servers: z
    .object({
      Known: z.array(z.object({ Name: text, Address: text })),
      Current: text,
      DisconnectedSince: text,
      LastError: text,
    })
    .nullable()
    .describe('Null on a server.'),
  Journal: z.object({ Unacknowledged: count }),
  Sync: z.object({ ComparedAt: text, Failures: count, LastError: text }),
  Address: z.object({
    Advertised: text,
    Observed: z.array(z.object({ Address: text, ReportedBy: text, At: text })),
  }),
  Members: z.record(z.string(), count),
  LocalEvents: z.object({
    Sent: count,
    Omitted: count,
    Queued: count,
    Received: count,
    Undecodable: count,
  }),
  OrphansKilled: count,
  Gossip: z.record(z.string(), z.number()),
  Raft: anything.nullable(),
});
export type AgentInfo = JsonOf<typeof info>;

const agentSelf = z.object({
  Config: anything,
  DebugConfig: anything,
  Coord: coordinate.optional(),
  Member: member,
  Stats: z.record(z.string(), texts),
  Meta: texts,
});
export type AgentSelf = JsonOf<typeof agentSelf>;

export const operations = {
  'GET /v1/agent/self': {
    summary: 'Returns the configuration and the statistics of this agent. Secrets are left out.',
    answer: agentSelf,
  },
  'GET /v1/agent/version': {
    summary: 'Returns the version of Consul whose API the agent serves.',
    answer: z.object({ SHA: text, BuildDate: text, HumanVersion: text, FIPS: text }),
  },
  'GET /v1/agent/host': {
    summary: 'Describes the memory, the processors and the disk of this host.',
    answer: z.object({
      Memory: z.record(z.string(), z.number()),
      CPU: z.array(anything),
      Host: anything,
      Disk: anything,
      CollectionTime: count.describe('Nanoseconds.'),
      Errors: z.null(),
    }),
  },
  'GET /v1/agent/info': {
    summary:
      "Returns the statistics that `rollcall info` prints. They cover the agent's connections, gossip, Raft, and the journal, which is the agent's queue of changes for the servers.",
    answer: info,
  },
  'PUT /v1/agent/doctor': {
    summary: 'Looks for common faults of this host and its network connections, as `rollcall doctor` does.',
    answer: z.object({
      Node: text,
      Findings: z.array(
        z.object({
          Subject: text,
          Status: z.enum(['passing', 'warning', 'critical', 'skipped']),
          Message: text,
          Advice: text,
        }),
      ),
    }),
  },
  'GET /v1/agent/members': {
    summary: 'Lists the members that this agent knows by gossip.',
    query: filter,
    answer: z.array(member).nullable(),
  },
  'PUT /v1/agent/join/{address}': {
    summary: 'Makes this agent join the cluster of the member at this address.',
  },
  'PUT /v1/agent/leave': { summary: 'Makes this agent leave the cluster and stop.' },
  'PUT /v1/agent/force-leave/{node}': {
    summary:
      'Marks a failed or stopped node as permanently gone. The state of the node becomes `left`, and rollcall stops reporting the node as failed or missing. If the node was set up with `rollcall enroll`, its certificate and its tokens are revoked.',
    query: {
      prune: 'Also remove the node from the list of members.',
      revoke:
        'Remove an enrolled client agent and revoke its certificate and tokens even if the agent is alive.',
    },
    answer: z
      .object({ Revoked: z.literal(true) })
      .describe('Only if the node was enrolled; otherwise the body is empty.'),
  },
  'PUT /v1/agent/reload': {
    summary: 'Makes this agent read its configuration files again.',
    answer: z.object({
      items,
      live: z.array(text),
      restart: z.array(text),
      warnings: z.array(text).optional(),
    }),
  },
  'PUT /v1/agent/maintenance': {
    summary: 'Starts or ends maintenance mode for this host.',
    query: maintenance,
  },
} satisfies Operations;
