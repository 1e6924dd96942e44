/** The keys of Gatus 5 that the conversion reads. */
import * as z from 'zod';

/**
 * Gatus accepts any scalar where it needs a string. For flags, it also accepts the YAML 1.1 booleans such as
 * `yes` and `off`.
 */
const text = z.union([z.string(), z.number(), z.boolean()], 'must be a string').transform(String);
const flag = z.union(
  [z.boolean(), z.stringbool({ truthy: ['true', 'yes', 'on', 'y'], falsy: ['false', 'no', 'off', 'n'] })],
  'must be true or false',
);
/**
 * A boolean that may also be a variable. A variable stays a string, and counts as true because its value is
 * unknown.
 */
const enabled = z.union([flag, z.string().includes('${')], 'must be true or false');
/** A whole number. It arrives as a string if it has an unusual spelling, such as `03` or `3.0`. */
const count = z.union(
  [
    z.int(),
    z
      .string()
      .regex(/^\+?(0*[0-7]|[1-9]\d{0,8})(\.0*)?$/)
      .transform(Number),
  ],
  'must be a whole number',
);
const texts = z.record(z.string(), text, 'must be a map');
/** Schema for a key that has no translation. The converter only reports that the key is there. */
const present = z.unknown();
const map = <Shape extends z.ZodRawShape>(shape: Shape) => z.object(shape, 'must be a map').partial();

export const alertSchema = map({
  type: text,
  enabled,
  description: text,
  'failure-threshold': count,
  'success-threshold': count,
  'send-on-resolved': enabled,
  'minimum-reminder-interval': text,
  'provider-override': present,
});

const clientSchema = map({
  timeout: text,
  insecure: flag,
  'ignore-redirect': flag,
  'proxy-url': text,
  tls: map({ 'certificate-file': text, 'private-key-file': text, renegotiation: text }),
  network: text,
  'store-cookies': flag,
  'dns-resolver': text,
  oauth2: present,
  'identity-aware-proxy': present,
  tunnel: present,
});

const common = {
  enabled,
  name: text,
  group: text,
  alerts: z.array(alertSchema, 'must be a list'),
  'maintenance-windows': z.array(present, 'must be a list'),
};

export const endpointSchema = map({
  ...common,
  url: text,
  method: text,
  body: text,
  graphql: flag,
  headers: texts,
  'extra-labels': texts,
  interval: text,
  conditions: z.array(text, 'must be a list'),
  dns: map({ 'query-name': text, 'query-type': text }),
  ssh: present,
  client: clientSchema,
  ui: map({
    'hide-url': enabled,
    'hide-hostname': enabled,
    'hide-port': enabled,
    'hide-errors': enabled,
    'hide-conditions': enabled,
    'dont-resolve-failed-conditions': enabled,
    'resolve-successful-conditions': enabled,
    badge: present,
  }),
});

export const externalEndpointSchema = map({ ...common, token: present, heartbeat: map({ interval: text }) });

export type Alert = z.output<typeof alertSchema>;
export type Endpoint = z.output<typeof endpointSchema>;
export type ExternalEndpoint = z.output<typeof externalEndpointSchema>;
