/** Fields of many definitions: durations, sizes, thresholds, addresses, TLS. */
import * as z from 'zod';
import { messageOf } from '../../errors.ts';
import { parseAddress } from '../../parse/address.ts';
import type { Endpoint } from '../../runtime/host.ts';
import { durationRule, parseDuration } from '../../time/duration.ts';
import type { Path } from './problem.ts';

export { duration } from './duration.ts';

const sizeFactors: Readonly<Record<string, number>> = {
  '': 1,
  k: 1_000,
  m: 1_000_000,
  g: 1_000_000_000,
  ki: 1_024,
  mi: 1_048_576,
  gi: 1_073_741_824,
};

/** A size, written as `268435456` or `256MiB` and converted to bytes. */
export const size = z
  .union([z.int().nonnegative(), z.string()], { error: 'must be a size such as "256MiB"' })
  .transform((value, context) => {
    if (typeof value === 'number') return value;
    const parts = /^(\d+(?:\.\d+)?) ?(k|m|g|ki|mi|gi)?b?$/i.exec(value);
    if (parts) return Math.round(Number(parts[1]) * sizeFactors[(parts[2] ?? '').toLowerCase()]!);
    context.issues.push({ code: 'custom', message: 'must be a size such as "256MiB"', input: value });
    return z.NEVER;
  })
  .meta({ description: 'A size in bytes, or with a unit: "256MiB".', examples: ['256MiB'] });

/** Thresholds of a measured value. The unit depends on the check type. */
export const limit = z
  .union([z.number(), z.string()], { error: 'must be a number, a percentage such as "80%" or a duration' })
  .meta({
    description:
      'Measured value from which the check has this status. Depending on the type of the check, it is a number, a percentage ("80%") or a duration ("500ms").',
  });

/**
 * The keys `warning` and `critical` of a check type, with descriptions for the reference. `measured` names
 * the value that is compared, such as "Round-trip time", and `defaults` are the default thresholds as a user
 * would write them.
 */
export function thresholdKeys(measured: string, defaults?: LimitPair<string>) {
  const key = (status: string, fallback = 'no threshold') =>
    limit.optional().describe(`${measured} at which the check becomes ${status}; default: ${fallback}.`);
  return { warning: key('a warning', defaults?.warning), critical: key('critical', defaults?.critical) };
}

/** A string or a list of strings. */
export const textOrList = z.union([z.string(), z.array(z.string())], {
  error: 'must be a string or a list of strings',
});

export type Limit = z.output<typeof limit>;

/** Reports an invalid value. `consul` is Consul's message, if it has one. */
export type Refuse = (key: string | Path, message: string, consul?: string) => void;

/** The TLS keys that checks and receivers of notifications share. */
export const tlsKeys = {
  tls_server_name: z
    .string()
    .optional()
    .describe(
      'Host name that is sent in the TLS handshake (SNI), and that the certificate of the server must contain; default: the host in the address. An IP address is only compared with the certificate.',
    ),
  tls_skip_verify: z.boolean().optional().describe('Do not verify the TLS certificate of the server.'),
  tls_ca_file: z
    .string()
    .optional()
    .describe('PEM file with the CA certificates against which the certificate of the server is verified.'),
  tls_cert_file: z
    .string()
    .optional()
    .describe('PEM file with a client certificate, for a server that requires one.'),
  tls_key_file: z.string().optional().describe('PEM file with the private key for `tls_cert_file`.'),
};

export const checkTlsKeys = {
  ...tlsKeys,
  tls_allow_legacy: z
    .boolean()
    .optional()
    .describe('Also accept TLS 1.0, TLS 1.1, SHA-1 and short keys, which are not secure, for old devices.'),
};

/** TLS settings of a check. A string field is '' if it is not set. */
export interface TlsSettings {
  readonly serverName: string;
  readonly skipVerify: boolean;
  /** Whether TLS 1.0, TLS 1.1, SHA-1 and short keys are accepted. Default: false. */
  readonly allowLegacy?: boolean;
  readonly caFile: string;
  /** Trusted CA certificates in PEM format, used instead of `caFile`. */
  readonly caPem?: string | undefined;
  readonly certFile: string;
  readonly keyFile: string;
}

export function tlsSettings(raw: z.output<z.ZodObject<typeof checkTlsKeys>>, refuse: Refuse): TlsSettings {
  if ((raw.tls_cert_file ?? '') === '' && (raw.tls_key_file ?? '') !== '') {
    refuse('tls_key_file', 'needs tls_cert_file as well');
  }
  return {
    serverName: raw.tls_server_name ?? '',
    skipVerify: raw.tls_skip_verify ?? false,
    ...(raw.tls_allow_legacy && { allowLegacy: true }),
    caFile: raw.tls_ca_file ?? '',
    certFile: raw.tls_cert_file ?? '',
    keyFile: raw.tls_key_file ?? '',
  };
}

const nowhere: Endpoint = { host: '', port: 0 };

/**
 * Port names that a check address may use: those that Go knows on every host, and those of common databases.
 * The host's `/etc/services` is not read.
 */
const portNames: Readonly<Record<string, number>> = {
  domain: 53,
  ftp: 21,
  ftps: 990,
  http: 80,
  https: 443,
  imap2: 143,
  imaps: 993,
  pop3: 110,
  pop3s: 995,
  smtp: 25,
  submissions: 465,
  ssh: 22,
  telnet: 23,
  ldap: 389,
  ldaps: 636,
  ntp: 123,
  mysql: 3306,
  postgresql: 5432,
  redis: 6379,
};

/**
 * Normalizes the `HOST[:PORT]` of a check as Go does, because Consul's clients rely on that. A missing host
 * (`:8080`) means localhost, an IPv4 address may be in brackets, and a port may be given by name
 * (`localhost:http`).
 */
export function checkTarget(text: string): string {
  return text
    .replace(/^\[(\d+(?:\.\d+){3})\]/, '$1')
    .replace(/:([a-z][a-z0-9]+)$/i, (port, name: string) =>
      Object.hasOwn(portNames, name.toLowerCase()) ? `:${portNames[name.toLowerCase()]}` : port,
    )
    .replace(/^(?=:\d)/, 'localhost');
}

/**
 * Parses the `host:port` value of a key, and reports errors through `refuse`. The port is required unless
 * `defaultPort` is given.
 */
export function endpointField(key: string, text: string, refuse: Refuse, defaultPort = 0): Endpoint {
  try {
    const endpoint = parseAddress(checkTarget(text), defaultPort);
    if (endpoint.port === 0) refuse(key, 'needs a port: HOST:PORT');
    return endpoint;
  } catch (error) {
    refuse(key, messageOf(error));
    return nowhere;
  }
}

/** Parses a percentage threshold, written as `80` or `"80%"`. */
function percentLimit(key: string, value: Limit | undefined, fallback: number, refuse: Refuse): number {
  if (value === undefined) return fallback;
  const percent = typeof value === 'number' ? value : Number(/^(\d+(?:\.\d+)?) ?%$/.exec(value)?.[1]);
  if (typeof value === 'number' && value > 0 && value < 1) {
    refuse(
      key,
      `is ${value} %, which is nearly nothing: write ${Number((value * 100).toFixed(6))} or "${value}%"`,
    );
  } else if (percent > 0 && percent <= 100) return percent;
  else refuse(key, 'must be a percentage above 0 and up to 100');
  return fallback;
}

/** Parses a threshold that is a non-negative number. Its unit depends on the check type. */
export function numberLimit(key: string, value: Limit | undefined, fallback: number, refuse: Refuse): number {
  if (value === undefined) return fallback;
  if (typeof value === 'number' && value >= 0) return value;
  refuse(key, 'must be a number that is not negative');
  return fallback;
}

/** Parses a threshold that is a duration with a unit, and returns it in milliseconds. */
function durationLimit<Fallback>(
  key: string,
  value: Limit | undefined,
  fallback: Fallback,
  refuse: Refuse,
): number | Fallback {
  if (value === undefined) return fallback;
  const parsed = parseDuration(String(value));
  if (parsed.ok && parsed.ms > 0) return parsed.ms;
  refuse(key, parsed.ok ? 'must be longer than 0' : `${durationRule} (${parsed.message})`);
  return fallback;
}

/** The time that a certificate has left, either in days or as a percentage of the certificate's lifetime. */
export interface ExpiryLimit {
  readonly amount: number;
  readonly unit: 'days' | 'percent';
}

/**
 * Parses the thresholds of a certificate's remaining time, each written as days (`14`), as a duration
 * (`"48h"`) or as a percentage of the lifetime (`"25%"`). A threshold that is not set is null, because its
 * default depends on the certificate.
 */
export function expiryLimits(given: GivenLimits, refuse: Refuse): LimitPair<ExpiryLimit | null> {
  const [warning = null, critical = null] = (['warning', 'critical'] as const).map(
    (key): ExpiryLimit | null => {
      const value = given[key];
      if (value === undefined) return null;
      if (typeof value === 'number') return { amount: numberLimit(key, value, 0, refuse), unit: 'days' };
      if (value.endsWith('%')) return { amount: percentLimit(key, value, 0, refuse), unit: 'percent' };
      const parsed = parseDuration(value);
      if (parsed.ok && parsed.ms >= 0) return { amount: parsed.ms / 86_400_000, unit: 'days' };
      refuse(
        key,
        'must be a number of days, a duration such as "48h", or a percentage of the lifetime such as "25%"',
      );
      return null;
    },
  );
  if (warning !== null && warning.unit === critical?.unit) {
    orderedLimits('lower', given, { warning: warning.amount, critical: critical.amount }, refuse);
  }
  return { warning, critical };
}

export interface LimitPair<Value> {
  readonly warning: Value;
  readonly critical: Value;
}

/** Thresholds as written in the definition. */
type GivenLimits = Partial<LimitPair<Limit | undefined>>;

/**
 * Ensures that the warning threshold is reached no later than the critical threshold. `worse` says whether
 * higher or lower values are worse. If the thresholds are in the wrong order and the user set the warning
 * threshold, this reports an error. If the user did not set it, the default warning threshold is replaced
 * with the critical threshold.
 */
export function orderedLimits<Value extends number | null>(
  worse: 'higher' | 'lower',
  given: GivenLimits,
  limits: LimitPair<Value>,
  refuse: Refuse,
): LimitPair<Value> {
  const { warning, critical } = limits;
  if (warning === null || critical === null) return limits;
  if (worse === 'higher' ? warning <= critical : warning >= critical) return limits;
  if (given.warning === undefined) return { warning: critical, critical };
  const side = worse === 'higher' ? 'above' : 'below';
  const other =
    given.critical === undefined
      ? 'the default of critical: set critical too'
      : `critical (${given.critical})`;
  refuse('warning', `must not be ${side} ${other}`);
  return limits;
}

/** Parses the warning and critical thresholds of a resource such as a disk, in percent used. */
export function percentLimits(
  given: GivenLimits,
  fallback: LimitPair<number>,
  refuseKey: Refuse,
): LimitPair<number> {
  // Other programs, such as Nagios, take the free space, which is the usual reason for an error here.
  const refuse: Refuse = (key, message) =>
    refuseKey(key, `${message}. Thresholds are percent used: for "less than 10 % free", write 90%`);
  const warning = percentLimit('warning', given.warning, fallback.warning, refuse);
  const critical = percentLimit('critical', given.critical, fallback.critical, refuse);
  return orderedLimits('higher', given, { warning, critical }, refuse);
}

/**
 * Parses the warning and critical thresholds of a duration for which longer is worse, and returns them in
 * milliseconds.
 */
export function durationLimits<Fallback extends number | null>(
  given: GivenLimits,
  fallback: LimitPair<Fallback>,
  refuse: Refuse,
): LimitPair<number | Fallback> {
  const warning = durationLimit('warning', given.warning, fallback.warning, refuse);
  const critical = durationLimit('critical', given.critical, fallback.critical, refuse);
  return orderedLimits('higher', given, { warning, critical }, refuse);
}

/**
 * Schema for a key that configures a Consul feature that rollcall lacks. Any value is accepted and ignored.
 */
export const ignored = z
  .unknown()
  .optional()
  .describe("Has no effect. rollcall accepts the key so that Consul's files load unchanged.");
