/** Schemas and descriptions of the routes in `agent.ts`. */
import { z } from 'zod';
import { anything, count, text, texts } from '../openapi/fields.ts';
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
    summary: 'The agent, its configuration without secrets, and its statistics.',
    answer: agentSelf,
  },
  'GET /v1/agent/version': {
    summary: "The version of Consul's API.",
    answer: z.object({ SHA: text, BuildDate: text, HumanVersion: text, FIPS: text }),
  },
  'GET /v1/agent/host': {
    summary: 'Memory, processors and disk of the host.',
    answer: z.object({
      Memory: z.record(z.string(), z.number()),
      CPU: z.array(anything),
      Host: anything,
      Disk: anything,
      CollectionTime: count.describe('Nanoseconds.'),
      Errors: z.null(),
    }),
  },
  'GET /v1/agent/info': { summary: 'Connections, journal, gossip and Raft of the agent.', answer: info },
  'PUT /v1/agent/doctor': {
    summary: 'Examine the host of the agent and its connections, as `rollcall doctor` does.',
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
    summary: 'The members that the agent knows by gossip.',
    query: filter,
    answer: z.array(member).nullable(),
  },
  'PUT /v1/agent/join/{address}': { summary: 'Join a cluster through one of its members.' },
  'PUT /v1/agent/leave': { summary: 'Leave the cluster and stop the agent.' },
  'PUT /v1/agent/force-leave/{node}': {
    summary:
      'Retire a failed or stopped node: its state is `left`, and its problems end. An enrolled node loses its certificate and its tokens.',
    query: {
      prune: 'Also remove it from the list of members.',
      revoke: 'Do that to an enrolled client agent even if it is alive.',
    },
    answer: z
      .object({ Revoked: z.literal(true) })
      .describe('Only if the node was enrolled; otherwise the body is empty.'),
  },
  'PUT /v1/agent/reload': {
    summary: 'Reload the configuration.',
    answer: z.object({
      items,
      live: z.array(text),
      restart: z.array(text),
      warnings: z.array(text).optional(),
    }),
  },
  'PUT /v1/agent/maintenance': { summary: 'Maintenance mode of the node.', query: maintenance },
} satisfies Operations;
