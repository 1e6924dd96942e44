/** Schemas and descriptions of the routes in `remote-work.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const remoteRun = z.object({
  Node: text,
  CheckID: text,
  From: text,
  RollcallStatus: text,
  Output: text,
  DurationMs: count,
});
export type RemoteRun = JsonOf<typeof remoteRun>;

export const operations = {
  'PUT /v1/health/run/{node}': {
    summary: 'Runs a check at once, on any node of the cluster.',
    query: { check: 'Id of the check.' },
    answer: remoteRun,
  },
  'PUT /v1/health/maintenance/{node}': {
    summary: 'Starts or ends maintenance mode for any node of the cluster, or for one of its services.',
    query: {
      enable: '`true` starts maintenance mode, and `false` ends it.',
      service: 'Id of the service that enters or leaves maintenance mode. Without it, the whole node does.',
      reason: 'Why maintenance is needed. The text becomes the output of the maintenance check.',
    },
  },
} satisfies Operations;
