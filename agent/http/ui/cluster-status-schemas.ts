/** Schemas and descriptions of the routes in `cluster-status.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const server = z.object({
  Name: text,
  Address: text,
  State: text,
  Since: text,
  Page: text.describe("Address of its web page; '' if it accepts no connections from other hosts."),
});
export type ServerState = JsonOf<typeof server>;

const clusterStatus = z.object({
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

const rights = z.object({
  OnCallWrite: z.boolean().describe('Whether the token has `oncall:write`.'),
  OperatorWrite: z.boolean().describe('Whether the token has `operator:write`.'),
  NodeWrite: z.boolean().describe('Whether the token has `node:write` for any node.'),
});
export type Rights = JsonOf<typeof rights>;

export const operations = {
  'GET /v1/status/cluster': {
    summary:
      'Returns the state of the servers as this agent sees it, including whether they have a leader and can therefore accept writes. The agent responds even when it cannot reach any server. With access control, `Version` is empty and `Term` and `LastOffset` are 0 unless a server accepts the token of the request.',
    answer: clusterStatus,
  },
  'GET /v1/status/rights': {
    summary: 'Says which actions of the web page are allowed for the token that was sent with this request.',
    answer: rights,
  },
} satisfies Operations;
