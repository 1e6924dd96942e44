/**
 * Schemas of request bodies. Loaded with the first request that has one (`parseBody`): the schemas and zod take about 12 MiB, and most
 * agents never need them.
 */
import { z } from 'zod';
import { ExpectedError } from '../../proto/errors.ts';
import { decode } from '../../proto/schema/definitions/decode.ts';
import { duration } from '../../proto/schema/definitions/fields.ts';
import {
  type ParsedDefinition,
  parseCheckDefinition,
  parseServiceDefinition,
} from '../../proto/schema/definitions.ts';
import { silenceMsMax } from '../../proto/schema/notify/silence.ts';

type Body = Readonly<Record<string, unknown>>;

export const ttlUpdate = z.strictObject({ status: z.string().default(''), output: z.string().default('') });
export const acknowledgement = z.strictObject({ offset: z.int().nonnegative() });

/** With the defaults of `server/leader/autopilot.ts`. Keys of its enterprise version have no effect. */
export const autopilotConfig = z.strictObject({
  cleanup_dead_servers: z.boolean().default(true),
  last_contact_threshold: duration.default(500),
  max_trailing_logs: z.int().nonnegative().default(250),
  min_quorum: z.int().nonnegative().default(0),
  server_stabilization_time: duration.default(10_000),
  redundancy_zone_tag: z.unknown().optional(),
  disable_upgrade_migration: z.unknown().optional(),
  upgrade_version_tag: z.unknown().optional(),
  create_index: z.unknown().optional(),
  modify_index: z.unknown().optional(),
});

const text = z.string().default('');
export const coordinateUpdate = z.strictObject({
  node: z.string(),
  segment: text,
  partition: text,
  coord: z.strictObject({
    vec: z.array(z.number()),
    error: z.number(),
    adjustment: z.number(),
    height: z.number(),
  }),
});

export const silence = z.strictObject({
  node: text,
  service: text,
  check: text,
  tag: text,
  labels: z.record(z.string(), z.string()).default({}),
  by: text,
  reason: text,
  for: duration.refine((ms) => ms >= 1_000 && ms <= silenceMsMax, 'must be between 1s and 8784h (366 days)'),
  start: text,
  cron: text,
  timezone: text,
  end: text,
});

export const incidentAck = z.strictObject({ incident: text, node: text, check: text, by: text });

export const parsers = {
  check: (body: Body) => definitionOf(parseCheckDefinition(body)),
  service: (body: Body) => definitionOf(parseServiceDefinition(body)),
  ttlUpdate: (body: Body) => decodeBody(ttlUpdate, body),
  autopilotConfig: (body: Body) => decodeBody(autopilotConfig, body),
  silence: (body: Body) => decodeBody(silence, body),
  incidentAck: (body: Body) => decodeBody(incidentAck, body),
  coordinateUpdate: (body: Body) => decodeBody(coordinateUpdate, body),
  acknowledgement: (body: Body) => decodeBody(acknowledgement, body),
};

function definitionOf<Definition>(parsed: ParsedDefinition<Definition>): Definition {
  if (parsed.ok) return parsed.definition;
  throw new ExpectedError('BAD_REQUEST', parsed.errors[0]!.consul);
}

/** Keys may have any of Consul's spellings. Throws the first error in Consul's words. */
export function decodeBody<Schema extends z.ZodType>(schema: Schema, body: Body): z.output<Schema> {
  const { raw, problems } = decode(schema, body);
  if (raw !== undefined && problems.length === 0) return raw;
  throw new ExpectedError('BAD_REQUEST', problems[0]?.consul ?? 'Request decode failed');
}
