/** Schemas of the routes in `cluster-status.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

const server = z.object({
  Name: text,
  Address: text,
  State: text,
  Since: text,
  Page: text.describe("Address of its web page; '' if it accepts no connections from other hosts."),
});
export type ServerState = JsonOf<typeof server>;

export const clusterStatus = z.object({
  Time: text,
  Agent: text,
  Datacenter: text,
  Version: text,
  IsRemote: z
    .boolean()
    .describe('Whether the agent is a remote agent. Such an agent has no list of the servers.'),
  Error: text.describe("Why no server responds, or ''."),
  ConnectedTo: text.describe(
    "Name of the server that answers the agent; '' on a server, or if none responds.",
  ),
  Leader: text.describe("'' while nothing can be written."),
  Term: count,
  LastOffset: count,
  Log: text,
  Servers: z
    .array(server)
    .describe('The voters; without a response of a server, all servers that gossip knows.'),
});
export type ClusterStatus = JsonOf<typeof clusterStatus>;

export const rights = z.object({
  Name: text.describe(
    "The description of a personal token; '' for other tokens, and while there is no leader.",
  ),
  OnCallWrite: z.boolean().describe('Whether the token has `oncall:write`.'),
  EditorWrite: z.boolean().describe('Whether the token may edit targets and cron jobs.'),
  OperatorWrite: z.boolean().describe('Whether the token has `operator:write`.'),
  ACLWrite: z.boolean().describe('Whether access control is on, and the token has `acl:write`.'),
  NodeWrite: z.boolean().describe('Whether the token has `node:write` for any node.'),
});
export type Rights = JsonOf<typeof rights>;
