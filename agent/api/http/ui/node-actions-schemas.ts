/** Schemas of the routes in `node-actions.ts`. */
import { z } from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export const remoteRun = z.object({
  Node: text,
  CheckID: text,
  From: text,
  RollcallStatus: text,
  Output: text,
  DurationMs: count,
});
export type NodeCheckRun = JsonOf<typeof remoteRun>;

export const maintenanceRow = z.object({
  Node: text,
  Service: text.describe("The id of the service, or '' for the whole node."),
  Reason: text,
  Until: text.describe("When the maintenance ends by itself, or '' if it has no time limit."),
  Planned: z
    .boolean()
    .optional()
    .describe(
      'True for a plan, or the maintenance of the site. Turning maintenance mode off does not end it.',
    ),
});
export type ApiMaintenance = JsonOf<typeof maintenanceRow>;
