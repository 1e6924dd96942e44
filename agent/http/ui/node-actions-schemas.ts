/** Schemas and descriptions of the routes in `node-actions.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { maintenance } from '../openapi/parameters.ts';

const remoteRun = z.object({
  Node: text,
  CheckID: text,
  From: text,
  RollcallStatus: text,
  Output: text,
  DurationMs: count,
});
export type NodeCheckRun = JsonOf<typeof remoteRun>;

const maintenanceRow = z.object({
  Node: text,
  Service: text.describe("The id of the service, or '' for the whole node."),
  Reason: text,
  Until: text.describe("When the maintenance ends by itself, or '' if it has no time limit."),
});
export type ApiMaintenance = JsonOf<typeof maintenanceRow>;

export const operations = {
  'GET /v1/health/maintenance/{node}': {
    summary: 'Lists what is in maintenance mode on a node, and until when. The node may be shut down.',
    answer: z.array(maintenanceRow),
  },
  'PUT /v1/health/run/{node}': {
    summary: 'Runs a check at once, on any node of the cluster.',
    query: { check: 'Id of the check.' },
    answer: remoteRun,
  },
  'PUT /v1/health/maintenance/{node}': {
    summary: 'Starts or ends maintenance mode for any node of the cluster, or for one of its services.',
    query: {
      ...maintenance,
      service: 'Id of the service that enters or leaves maintenance mode. Without it, the whole node does.',
    },
  },
} satisfies Operations;
