/** Schemas and descriptions of the routes in `targets.ts`. */
import { z } from 'zod';
import { text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const agent = z.object({
  Node: text,
  Status: text.describe('As that of a check, or `refused` if the agent does not run it.'),
  Output: text.describe('Of its newest failure, or of the run that made it passing.'),
});

const target = z.object({
  Name: text,
  Checks: z.array(
    z.object({
      CheckID: text,
      Status: text.describe('That of the majority. `stale`: unknown, because no agent has a result.'),
      Agents: z.array(agent),
    }),
  ),
});
export type ApiTarget = JsonOf<typeof target>;

export const operations = {
  'GET /v1/targets': { summary: 'All targets, and what each of their agents sees.', answer: z.array(target) },
  'GET /v1/targets/{target}': { summary: 'One target, and what each of its agents sees.', answer: target },
} satisfies Operations;
