/** Keys for checks and services. `../definitions/` expands and validates their content. */
import * as z from 'zod';
import { combined, value } from '../setting.ts';

/** Keys that can have a default for all checks. */
const checkDefaults = [
  'interval',
  'timeout',
  'retry_interval',
  'recovery_interval',
  'recovery_interval_max',
  'status',
  'success_before_passing',
  'failures_before_warning',
  'failures_before_critical',
  'stale_after',
  'output_max_size',
] as const;

const defaults = z
  .strictObject({
    check: z
      .strictObject(
        Object.fromEntries(
          checkDefaults.map((key) => [
            key,
            z.unknown().describe(`Value of \`${key}\` for the checks that do not set that key themselves.`),
          ]),
        ),
      )
      .partial()
      .describe('Defaults for all checks.'),
  })
  .partial();

const templates = z.record(
  z.string(),
  z
    .strictObject({
      parameters: z
        .record(
          z.string(),
          z.union([z.string(), z.number(), z.boolean()], 'must be a string, a number, or true or false'),
        )
        .describe(
          'Default values for the parameters of the template. A parameter that has no default must be given in `with`.',
        ),
      check: z
        .record(z.string(), z.unknown())
        .describe('The check that this template defines. Its values may contain parameters.'),
      service: z
        .record(z.string(), z.unknown())
        .describe('The service that this template defines. Its values may contain parameters.'),
    })
    .partial(),
);

/**
 * Options for the singular keys `check` and `service`. They report no secrets, because their values are moved
 * into `checks` and `services` when a file is read.
 */
const single = { schema: z.record(z.string(), z.unknown()), secret: () => [] };

export const definitionSettings = {
  /** The checks of the node itself. The checks of a service are part of that service's definition. */
  checks: combined({
    key: 'checks',
    from: {
      defaults: value({
        key: 'defaults',
        description:
          'Default values for the checks in the configuration files, so that you need not repeat a key in each check.',
        schema: defaults,
      }),
      templates: value({
        key: 'templates',
        description:
          'A template is a reusable definition of a check or service, with parameters. To use a template, a check or service names it in the key `use`, and sets its parameters in the key `with`.',
        schema: templates,
      }),
      one: value({
        key: 'check',
        description: 'A check of this node.',
        ...single,
      }),
      all: value({
        key: 'checks',
        description: 'Checks of this node.',
        schema: z.array(z.unknown()),
        convert: (_, { definitions }) => definitions.checks,
        secret: (checks) => checks.map(({ token }) => token),
      }),
    },
    convert: ({ all }) => all,
    reload: 'items',
  }),
  services: combined({
    key: 'services',
    from: {
      one: value({
        key: 'service',
        description: 'A service of this node.',
        ...single,
      }),
      all: value({
        key: 'services',
        description: 'Services of this node.',
        schema: z.array(z.unknown()),
        convert: (_, { definitions }) => definitions.services,
        secret: (services) =>
          services.flatMap((service) => [service, ...service.checks]).map(({ token }) => token),
      }),
    },
    convert: ({ all }) => all,
    reload: 'items',
  }),
};
