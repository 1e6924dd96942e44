/** Schemas and descriptions of the routes in `remote-work.ts`. */
import { z } from 'zod';
import { count, text } from '../openapi/fields.ts';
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
    summary: 'Run a check of any node now.',
    query: { check: 'Id of the check.' },
    answer: remoteRun,
  },
  'PUT /v1/health/maintenance/{node}': {
    summary: 'Maintenance mode of any node or service.',
    query: {
      enable: '`true` or `false`.',
      service: 'Id of a service; default: the node.',
      reason: 'Shown in the output of its check.',
    },
  },
} satisfies Operations;
