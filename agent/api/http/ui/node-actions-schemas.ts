/** Schemas of the routes in `node-actions.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { workPhases } from '../../../../proto/schema/constants.ts';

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

export const turnRow = z.object({
  Node: text,
  Until: text.describe("When the turn ends at the latest, or '' if the host waits."),
  WaitsFor: text.describe("Why the host waits, such as `w1 is down`, or '' if it has its turn."),
});
export type ApiTurn = JsonOf<typeof turnRow>;

export const workStatus = z.object({
  Phase: z.enum(workPhases).describe('The command may start in the phase `ready`.'),
  Detail: text.describe("What the work waits for. In the phase `ended`, why it has failed, or ''."),
  Remarks: z.array(text),
  Stored: z.boolean().describe('Whether the servers have stored the start or the end of the maintenance.'),
});
export type WorkStatus = JsonOf<typeof workStatus>;
