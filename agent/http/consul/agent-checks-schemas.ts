/** Schemas and descriptions of the routes in `agent-checks.ts`. */
import { z } from 'zod';
import { anything, count, text } from '../../../proto/schema/api/fields.ts';
import { checkInput } from '../../../proto/schema/definitions.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { filter } from '../openapi/parameters.ts';
import { localCheck } from './row-schemas.ts';

export { parseCheckDefinition } from '../../../proto/schema/definitions.ts';

export const ttlUpdate = z.strictObject({ status: z.string().default(''), output: z.string().default('') });

const note = { note: 'Output of the check.' };

const ownerRights =
  'the token needs `service:write` for the service to which the check belongs, or `node:write` for this node if the check belongs to no service.';
const updateRights =
  'the token needs `check:write` for the id of the check. Alternatively, it needs `service:write` for the service to which the check belongs, or `node:write` for this node if the check belongs to no service.';

const checkRun = z.object({
  CheckID: text,
  Result: text,
  Output: text,
  DurationMs: count,
  Metrics: z.array(z.object({ Name: text, Value: z.number(), Unit: text })),
  Details: anything,
  Items: z
    .array(z.object({ Name: text, Result: z.enum(['passing', 'warning', 'critical']), Output: text }))
    .optional()
    .describe('The mounts, units or containers that the pattern of the check found.'),
  From: text,
  Status: text,
  RollcallStatus: text,
});
export type ApiCheckRun = JsonOf<typeof checkRun>;

export const operations = {
  'GET /v1/agent/checks': {
    summary: 'Returns the checks of this host, as a map from the id of each check to the check.',
    rights:
      'the response contains the checks of a service only if the token has `service:read` for that service, and the checks of the node only if it has `node:read` for this node.',
    query: filter,
    answer: z.record(z.string(), localCheck),
  },
  'PUT /v1/agent/check/register': {
    summary:
      'Registers a check on this host. The new check replaces an existing check with the same id. But if the existing check belongs to another service and does not come from `rollcall apply`, the request fails with status 400.',
    rights: `${ownerRights} The same rule applies to the check that is replaced. Replacing a check that comes from \`rollcall apply\` always needs \`node:write\`.`,
    body: checkInput,
  },
  'PUT /v1/agent/check/deregister/{check_id}': { summary: 'Deregisters a check.', rights: ownerRights },
  'PUT /v1/agent/check/run/{check_id}': {
    summary: 'Runs a check of this host at once, and returns the result.',
    rights: updateRights,
    answer: checkRun,
  },
  'PUT /v1/agent/check/pass/{check_id}': {
    summary: 'Sets a TTL check to passing.',
    rights: updateRights,
    query: note,
  },
  'PUT /v1/agent/check/warn/{check_id}': {
    summary: 'Sets a TTL check to warning.',
    rights: updateRights,
    query: note,
  },
  'PUT /v1/agent/check/fail/{check_id}': {
    summary: 'Sets a TTL check to critical.',
    rights: updateRights,
    query: note,
  },
  'PUT /v1/agent/check/update/{check_id}': {
    summary: 'Sets the status of a TTL check.',
    rights: updateRights,
    body: ttlUpdate,
  },
} satisfies Operations;
