/** Schemas and descriptions of the routes in `apply.ts`. */

import { z } from 'zod';
import { ExpectedError } from '../../../proto/errors.ts';
import { count, text } from '../../../proto/schema/api/fields.ts';
import { appliedKinds } from '../../../proto/schema/constants.ts';
import { parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';

const list = z.array(z.unknown()).optional();

const definitions = z
  .strictObject({
    fleet_checks: list,
    targets: list,
    cron_jobs: list,
    notify: z
      .unknown()
      .optional()
      .describe(
        'The block `notify` of the configuration, in which `(hidden)` stands for a stored secret. The text `files` removes the applied block.',
      ),
  })
  .describe(
    'As a file for `rollcall apply`, without templates and defaults. The servers validate the items.',
  );
export type ApiDefinitions = JsonOf<typeof definitions>;

/** Validates the outer shape of the body of `PUT /v1/apply`. Throws BAD_REQUEST. */
export function parseDefinitions(body: unknown): ApiDefinitions {
  const { data, error } = parseUntrusted(definitions, body);
  if (data !== undefined) return data;
  const { path, message } = error.issues[0]!;
  throw new ExpectedError('BAD_REQUEST', `Invalid ${path.join('.') || 'body'}: ${message}`);
}

const hostList = z.object({ Count: count, Names: z.array(text).describe('The first 20.') });

const change = z.object({
  Action: z.enum(['add', 'change', 'remove']),
  Kind: z.enum(appliedKinds),
  Name: text,
  Before: z.unknown().describe('The stored definition, or null.'),
  After: z.unknown(),
  Hosts: hostList
    .extend({
      Gaining: hostList.describe('The hosts that get the check.'),
      Losing: hostList.describe('The hosts that no longer run the check.'),
    })
    .nullable()
    .describe('Of a fleet check: the hosts that it selects, before or after the change.'),
});

const applied = z.object({
  Changes: z.array(change),
  Unchanged: count,
  Warnings: z.array(text).describe('Definitions that select no host, or that hosts refuse.'),
  Rerouted: z
    .object({
      Count: count,
      Problems: z
        .array(
          z.object({
            Node: text,
            ServiceName: text,
            CheckID: text,
            Before: z.array(text),
            After: z.array(text),
          }),
        )
        .describe('The first 100, each with the names of its receivers.'),
    })
    .describe('The open problems that the new `notify` routes to other receivers.'),
  Offset: count.describe('Of the event `definitions.applied`; 0 if nothing was written.'),
});
export type ApiApplyResult = JsonOf<typeof applied>;

export const operations = {
  'PUT /v1/apply': {
    summary:
      'Stores definitions on the servers, as `rollcall apply` does. A definition describes a fleet check (a check that many hosts run), a target (a website or device without an agent), a cron job, a receiver of notifications or another key of `notify`. Either all definitions of the request are stored, or none.',
    query: {
      'dry-run': 'Only report what would change.',
      prune:
        'Remove the stored definitions that the body does not have. A body without `notify` keeps the applied `notify`.',
      by: 'Name of the author, which is recorded in the event `definitions.applied`.',
    },
    body: definitions,
    answer: applied,
  },
  'GET /v1/apply': {
    summary:
      'Returns all definitions that `rollcall apply` has stored. The secrets in `notify` are hidden. Checks may contain passwords, so reading them requires a write permission.',
    answer: definitions,
  },
  'DELETE /v1/apply': {
    summary:
      'Removes single definitions, as `rollcall remove` does. A name that is not stored is skipped, and is reported in `Warnings`.',
    query: {
      kind: '`fleet_checks`, `targets` or `cron_jobs`.',
      name: 'Name of a target or cron job, or id of a fleet check. It can be given up to 100 times.',
      'dry-run': 'Only report what would be removed.',
      by: 'Name of the author, for the event `definitions.applied`.',
    },
    answer: applied,
  },
} satisfies Operations;
