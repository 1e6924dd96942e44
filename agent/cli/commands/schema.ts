/** `rollcall schema`: JSON Schema (2020-12) of configuration files and events, for editors and tools. */

import { Argument, Command } from 'commander';
import * as z from 'zod';
import { appliedInputs } from '../../../proto/schema/definitions/applied.ts';
import { checkInput, serviceInput } from '../../../proto/schema/definitions.ts';
import { healthEvent, streamRecord } from '../../../proto/schema/event.ts';
import { localEvent } from '../../../proto/schema/local-event.ts';
import { useFiles } from '../../../proto/schema/notify/applied.ts';
import { notifySchema } from '../../../proto/schema/notify/settings.ts';
import { appliedPageSchema } from '../../../proto/schema/status-page-settings.ts';
import { fileKeys } from '../../config/schema.ts';
import { newNameOf, oldTlsKeys } from '../../config/settings/old-tls-keys.ts';
import { printJson } from '../common-options.ts';
import type { Io } from '../terminal.ts';

const what = ['config', 'apply', 'check', 'service', 'event', 'record', 'local-event'] as const;
type What = (typeof what)[number];

/**
 * The keys of a definition that are allowed only in configuration files, because the agent resolves templates
 * when it loads the configuration.
 */
const inFiles = {
  use: z.string().optional().describe('Name of the template to use.'),
  with: z
    .record(z.string(), z.unknown())
    .optional()
    .describe('Values for the parameters of the template in `use`.'),
  for_each: z
    .union([z.array(z.unknown()), z.record(z.string(), z.unknown())])
    .optional()
    .describe(
      'Repeats the definition once for each item. With a list, the item is in the parameter `each`. With a map, it is in the parameters `key` and `value`.',
    ),
};
const checkInFile = checkInput.extend(inFiles).meta({ id: 'check' });
const serviceInFile = serviceInput
  .extend({
    ...inFiles,
    check: checkInFile.optional().describe('A check of this service.'),
    checks: z.array(checkInFile).optional().describe('Checks of this service.'),
  })
  .meta({ id: 'service' });
const oldKeys = Object.fromEntries(
  oldTlsKeys.map((key) => [
    key,
    z
      .union([z.string(), z.boolean()])
      .optional()
      .meta({ deprecated: true, description: `Older name of ${newNameOf(key)}.` }),
  ]),
);
const file = fileKeys.partial().extend({
  ...oldKeys,
  check: checkInFile.optional().describe('A check of this host.'),
  checks: z.array(checkInFile).optional().describe('Checks of this host.'),
  service: serviceInFile.optional().describe('A service of this host.'),
  services: z.array(serviceInFile).optional().describe('Services of this host.'),
});

const applyFile = fileKeys
  .partial()
  .pick({ defaults: true, templates: true })
  .extend({
    notify: z.union([notifySchema, z.literal(useFiles)]).optional(),
    status_page: appliedPageSchema.optional(),
    fleet_checks: z.array(appliedInputs.fleet_checks.extend(inFiles)).optional(),
    targets: z
      .array(appliedInputs.targets.extend({ for_each: inFiles.for_each, checks: z.array(checkInFile) }))
      .optional(),
    cron_jobs: z.array(appliedInputs.cron_jobs.extend({ for_each: inFiles.for_each })).optional(),
  });

export function command(io: Io): Command {
  return new Command()
    .addArgument(new Argument('[type]', 'what the schema describes').choices(what).default('config'))
    .action((chosen: What) => printJson(io, schemaOf(chosen)));
}

export function schemaOf(chosen: What): object {
  const [title, schema] = schemas[chosen];
  return { title, ...z.toJSONSchema(schema, { target: 'draft-2020-12', io: 'input' }) };
}

const schemas: Readonly<Record<What, readonly [title: string, schema: z.ZodType]>> = {
  config: ['Rollcall configuration file', file],
  apply: ['File for rollcall apply', applyFile],
  check: ['Rollcall check', checkInput],
  service: ['Rollcall service', serviceInput],
  event: ['Rollcall event', healthEvent],
  record: ['Record of a Rollcall event stream', streamRecord],
  'local-event': ['Rollcall event received by gossip', localEvent],
};
