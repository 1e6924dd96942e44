/** Schemas of the routes in `agent.ts`. */
import * as z from 'zod';
import { anything, count, text, texts } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { coordinate, member } from './row-schemas.ts';

const items = z.array(z.object({ item: text, id: text, change: text }));

export const info = z.object({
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

export const agentSelf = z.object({
  Config: anything,
  DebugConfig: anything,
  Coord: coordinate.optional(),
  Member: member,
  Stats: z.record(z.string(), texts),
  Meta: texts,
});
export type AgentSelf = JsonOf<typeof agentSelf>;

export const version = z.object({ SHA: text, BuildDate: text, HumanVersion: text, FIPS: text });

export const host = z.object({
  Memory: z.record(z.string(), z.number()),
  CPU: z.array(anything),
  Host: anything,
  Disk: anything,
  CollectionTime: count.describe('Nanoseconds.'),
  Errors: z.null(),
});

export const diagnosis = z.object({
  Node: text,
  Findings: z.array(
    z.object({
      Subject: text,
      Status: z.enum(['passing', 'warning', 'critical', 'skipped']),
      Message: text,
      Advice: text,
    }),
  ),
});

export const members = z.array(member).nullable();

export const revocation = z
  .object({
    Revoked: z.literal(true),
    NameOnly: z.literal(true).optional().describe('No host was enrolled under the name.'),
  })
  .describe('Only if a host or a name is revoked; otherwise the body is empty.');

export const paths = z.array(text);

export const reloadResult = z.object({
  items,
  live: z.array(text),
  restart: z.array(text),
  warnings: z.array(text).optional(),
});
