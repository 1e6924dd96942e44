/** Schemas of the routes in `apply.ts`. */

import * as z from 'zod';
import { ExpectedError } from '../../../../proto/errors.ts';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { appliedKinds } from '../../../../proto/schema/constants.ts';
import { parseUntrusted } from '../../../../proto/schema/parse-untrusted.ts';

const list = z.array(z.unknown()).optional();

export const definitions = z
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
    status_page: z
      .record(z.string(), z.unknown())
      .optional()
      .describe('The block `status_page` of the configuration, without `cron_reports`.'),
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

export const tested = z
  .record(z.string(), z.unknown())
  .describe('One entry of `targets`, or the body of `PUT /v1/apply` with at least one of its lists.');

const targetTest = z.object({
  Errors: z
    .array(z.object({ Path: z.array(z.union([text, count])), Message: text }))
    .describe('The mistakes in the target. If there are any, nothing was run.'),
  Node: text.describe('The agent that ran the checks.'),
  Checks: z.array(
    z.object({
      CheckID: text,
      Status: z
        .enum(['passing', 'warning', 'critical', 'refused'])
        .describe('`refused` if the agent may not or cannot run the check.'),
      Output: text,
      DurationMs: count,
    }),
  ),
});
export type ApiTargetTest = JsonOf<typeof targetTest>;

const testAnswer = z.object({
  Status: z
    .enum(['passing', 'warning', 'critical', 'refused', 'untested'])
    .describe('`untested` if the hosts were not asked, or did not answer.'),
  Output: text.describe('Empty for `passing`. For `untested`, the reason.'),
  InMaintenance: z.boolean().describe('Always false for `passing`.'),
  Count: count,
  Names: z.array(text).describe('Up to 100 of the hosts.'),
});

const changesTest = z.object({
  Tests: z.array(
    z.object({
      Kind: z.enum(['fleet_checks', 'targets']),
      Name: text,
      CheckID: text,
      Answers: z
        .array(testAnswer)
        .describe('Equal answers are merged. Empty if no host would run the check.'),
    }),
  ),
});
export type ApiChangesTest = JsonOf<typeof changesTest>;

export const testResults = z.union([targetTest, changesTest]);

const hostList = z.object({ Count: count, Names: z.array(text).describe('The first 20.') });

const change = z.object({
  Action: z.enum(['add', 'change', 'remove']),
  Kind: z.enum(appliedKinds),
  Name: text,
  Before: z.unknown().describe('The stored definition, or null.'),
  After: z.unknown(),
  FromPage: z.boolean().optional().describe('Set if the definition belonged to the web page until now.'),
  ForPage: z.boolean().optional().describe('Set if the definition is stored for the web page.'),
  Restorable: z
    .boolean()
    .optional()
    .describe('Set if `prune` removes the definition, and that can be undone.'),
  Restored: z
    .object({
      URL: z.boolean(),
      HiddenValues: z.boolean(),
      Silences: count.describe('Includes planned maintenance.'),
      MaintenanceMode: z.boolean(),
    })
    .optional()
    .describe('What a definition gets back that was pruned within the last seven days.'),
  WasPruned: z
    .boolean()
    .optional()
    .describe('Set if a removal erases a definition that was already pruned. `Before` is then empty.'),
  Hosts: hostList
    .extend({
      Gaining: hostList.describe('The hosts that get the check.'),
      Losing: hostList.describe('The hosts that no longer run the check.'),
    })
    .nullable()
    .describe('Of a fleet check: the hosts that it selects, before or after the change.'),
});

export const applied = z.object({
  Changes: z.array(change),
  Unchanged: count,
  Uncompared: z
    .array(z.object({ Kind: change.shape.Kind, Name: text, Keys: z.array(text) }))
    .optional()
    .describe(
      'In the dry run of a reviewer: the values in the request that may be secrets, and were therefore not compared.',
    ),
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
  Timezone: text.optional().describe('The time zone of the cluster afterwards.'),
  Moved: z
    .object({
      From: text.describe('The time zone of the cluster until now.'),
      Count: count,
      Names: z.array(text).describe('The first 100.'),
    })
    .optional()
    .describe(
      'Set if the time zone of the cluster changes. It lists what has no time zone of its own, and so moves to the new zone.',
    ),
  Offset: count.describe('Of the event `definitions.applied`; 0 if nothing was written.'),
});
export type ApiApplyResult = JsonOf<typeof applied>;
