/** The check type `snmp`: reads one value of a device, with SNMP v2c or v3. */
import * as z from 'zod';
import { checkTypeSchema, networkTimeoutMs } from './check-type.ts';
import { endpointField, orderedLimits, type Refuse, thresholdKeys } from './fields.ts';
import { ipVersionKey, ipVersionOf } from './ip-version.ts';

/** The OID that is read by default: `sysUpTime.0`, which every device has. */
const defaultOid = '1.3.6.1.2.1.1.3.0';
/** Minimum length of an SNMP v3 password (RFC 3414, section 11.2). */
const passwordCharsMin = 8;

const expected = z.union([z.string(), z.number()]);
const authProtocol = z.enum(['md5', 'sha', 'sha224', 'sha256', 'sha384', 'sha512']);
/** The supported encryption protocols. DES is missing because the OpenSSL of Node.js does not provide it. */
const privProtocol = z.enum(['aes', 'aes256', 'aes256c']);

const keys = {
  snmp: z.string().optional().describe('HOST[:PORT] of a device that has to answer; default port: 161.'),
  snmp_community: z
    .string()
    .optional()
    .describe('Community string for SNMP v2c. rollcall treats it as a secret.'),
  snmp_user: z.string().optional().describe('User, for SNMP v3.'),
  snmp_auth_password: z
    .string()
    .optional()
    .describe('Password for authentication in SNMP v3. rollcall treats it as a secret.'),
  snmp_auth_protocol: authProtocol
    .optional()
    .describe('Hash function for authentication in SNMP v3. Default: sha, which is SHA-1.'),
  snmp_priv_password: z
    .string()
    .optional()
    .describe('Password for encryption in SNMP v3. rollcall treats it as a secret.'),
  snmp_priv_protocol: privProtocol
    .optional()
    .describe(
      'Cipher for encryption in SNMP v3. Default: aes, with 128 bits. For 256 bits, choose aes256 (the variant of Net-SNMP) or aes256c (the variant of Cisco).',
    ),
  snmp_context: z.string().optional().describe('Name of the context (v3).'),
  snmp_oid: z
    .string()
    .optional()
    .describe(
      `Numeric OID of the value to read. With snmp_row, give the OID of the table column instead. Default: ${defaultOid}, the uptime of the device.`,
    ),
  snmp_row: z
    .strictObject({
      oid: z
        .string()
        .describe(
          'OID of the column that contains the names of the rows, such as 1.3.6.1.2.1.31.1.1.1.1 (ifName).',
        ),
      name: z.string().describe('Name of the row, such as eth0; * matches any text.'),
      and: z
        .strictObject({
          oid: z
            .string()
            .describe(
              'OID of the second column, such as 1.3.6.1.2.1.31.1.1.1.18 (ifAlias). It must have the same indexes as the first column.',
            ),
          name: z.string().describe('Value that the row must have in the second column; * matches any text.'),
        })
        .optional()
        .describe('A second column that has to match, if several rows have the same name.'),
    })
    .optional()
    .describe(
      'Selects a row of an SNMP table by its name, such as the interface eth0, instead of by its index, which can change. Each run uses the first row that matches.',
    ),
  snmp_expect: z
    .union([expected, z.array(expected).min(1)], { error: 'must be a value or a list of values' })
    .optional()
    .describe('The value that the device must return, or a list of allowed values.'),
  snmp_percent_of: z
    .string()
    .optional()
    .describe(
      'OID of a total, such as the size of a disk; with `snmp_row`, the OID of its column. The check then uses the value as a percentage of that total.',
    ),
  snmp_rate: z
    .boolean()
    .optional()
    .describe(
      'For a counter: use its increase per second since the previous run, instead of its value. The first run has nothing to compare with, and passes.',
    ),
  snmp_decimal_comma: z
    .boolean()
    .optional()
    .describe('The device writes numbers with a decimal comma, such as "21,5".'),
  snmp_lower_is_worse: z
    .boolean()
    .optional()
    .describe(
      'Fail when the value falls to `warning` or `critical`, instead of when it rises to them. Use it for values such as the charge of a battery.',
    ),
  ip_version: ipVersionKey,
  ...thresholdKeys('Value'),
};

type Raw = z.output<z.ZodObject<typeof keys>>;

/** Credentials for SNMP v2c (a community) or v3 (a user). A password is '' if the user has none. */
export type SnmpCredentials =
  | { readonly community: string }
  | {
      readonly user: string;
      readonly authProtocol: z.output<typeof authProtocol>;
      readonly authPassword: string;
      readonly privProtocol: z.output<typeof privProtocol>;
      readonly privPassword: string;
      readonly context: string;
    };

/** Maps each key to another key that must also be set for it to have an effect. */
const needs = {
  snmp_auth_password: 'snmp_user',
  snmp_context: 'snmp_user',
  snmp_auth_protocol: 'snmp_auth_password',
  snmp_priv_password: 'snmp_auth_password',
  snmp_priv_protocol: 'snmp_priv_password',
  snmp_row: 'snmp_oid',
  snmp_percent_of: 'snmp_oid',
} as const;

export const snmp = checkTypeSchema({
  type: 'snmp',
  chosenBy: ['snmp'],
  editorKeys: {
    public: [
      'snmp',
      'snmp_user',
      'snmp_auth_protocol',
      'snmp_priv_protocol',
      'snmp_context',
      'snmp_oid',
      'snmp_row',
      'snmp_expect',
      'snmp_percent_of',
      'snmp_rate',
      'snmp_decimal_comma',
      'snmp_lower_is_worse',
      'ip_version',
    ],
    secret: ['snmp_community', 'snmp_auth_password', 'snmp_priv_password'],
  },
  timetable: 'required',
  timeoutMs: networkTimeoutMs,
  keys,
  spec(raw, refuse) {
    for (const [key, other] of Object.entries(needs)) {
      if (raw[key as keyof Raw] && !raw[other]) refuse(key, `needs ${other} as well`);
    }
    const [first, second] = (['snmp_expect', 'snmp_percent_of', 'snmp_rate'] as const).filter(
      (key) => raw[key] !== undefined && raw[key] !== false,
    );
    if (second !== undefined) refuse(second, `cannot be combined with ${first}`);
    const { snmp_row: row, snmp_percent_of: total } = raw;
    const columnOf = (path: string[], { oid, name }: { oid: string; name: string }) => ({
      oid: oidOf(['snmp_row', ...path, 'oid'], oid, refuse),
      name,
    });
    const worse = raw.snmp_lower_is_worse ? 'lower' : 'higher';
    const limits = { warning: limitOf('warning', raw, refuse), critical: limitOf('critical', raw, refuse) };
    const target = endpointField('snmp', raw.snmp ?? '', refuse, 161);
    return {
      target,
      ...ipVersionOf(raw, target.host, refuse),
      credentials: credentialsOf(raw, refuse),
      oid: oidOf('snmp_oid', raw.snmp_oid ?? defaultOid, refuse),
      row:
        row === undefined ? null : { ...columnOf([], row), and: row.and ? columnOf(['and'], row.and) : null },
      hasDecimalComma: raw.snmp_decimal_comma ?? false,
      totalOid: total === undefined ? null : oidOf('snmp_percent_of', total, refuse),
      isRate: raw.snmp_rate ?? false,
      expect: [raw.snmp_expect ?? []].flat(),
      worse,
      limits: orderedLimits(worse, raw, limits, refuse),
    } as const;
  },
});

function credentialsOf(raw: Raw, refuse: Refuse): SnmpCredentials {
  if (!raw.snmp_user) {
    if (!raw.snmp_community) refuse('snmp', 'needs snmp_community (v2c) or snmp_user (v3)');
    return { community: raw.snmp_community ?? '' };
  }
  if (raw.snmp_community) refuse('snmp_community', 'is for v2c, and cannot be combined with snmp_user (v3)');
  for (const key of ['snmp_auth_password', 'snmp_priv_password'] as const) {
    // Reject an empty password too. It may come from an empty variable, and must not silently turn off
    // authentication or encryption.
    if (raw[key] !== undefined && raw[key].length < passwordCharsMin) {
      refuse(key, `must have at least ${passwordCharsMin} characters`);
    }
  }
  return {
    user: raw.snmp_user,
    authProtocol: raw.snmp_auth_protocol ?? 'sha',
    authPassword: raw.snmp_auth_password ?? '',
    privProtocol: raw.snmp_priv_protocol ?? 'aes',
    privPassword: raw.snmp_priv_password ?? '',
    context: raw.snmp_context ?? '',
  };
}

/** Validates a numeric OID and returns it without the leading dot that the Net-SNMP tools print. */
function oidOf(key: Parameters<Refuse>[0], text: string, refuse: Refuse): string {
  const oid = text.replace(/^\./, '');
  const isValid =
    /^[012](?:\.(?:0|[1-9]\d{0,9})){3,127}$/.test(oid) &&
    oid.split('.').every((part) => Number(part) < 2 ** 32);
  if (!isValid) {
    refuse(key, `"${text}" is not a numeric OID such as ${defaultOid}; "snmptranslate -On NAME" prints it`);
  }
  return oid;
}

function limitOf(key: 'warning' | 'critical', raw: Raw, refuse: Refuse): number | null {
  const value = raw[key];
  if (typeof value !== 'string') return value ?? null;
  const percent = /^(\d+(?:\.\d+)?) ?%$/.exec(value)?.[1];
  if (percent !== undefined && raw.snmp_percent_of !== undefined) return Number(percent);
  refuse(key, 'must be a number, or a percentage with snmp_percent_of');
  return null;
}
