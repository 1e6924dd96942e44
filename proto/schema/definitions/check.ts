/** Check definitions: Consul's fields and our own, with defaults. */

import * as z from 'zod';
import { hostZone } from '../../runtime/host-zone.ts';
import { parseCron } from '../../time/cron.ts';
import { abbreviationError, zoneError } from '../../time/zone-names.ts';
import { zoneOf } from '../../time/zone-rule.ts';
import { boundedCheckId, boundedName } from '../bounded.ts';
import { isReservedCheckId, reservedIdText } from '../built-in-checks.ts';
import type { Dependency } from '../check-labels.ts';
import { consulKeysFor, withConsulMeaning } from '../consul-meaning.ts';
import { isDefaultCheckId } from '../default-checks.ts';
import { isTimezone } from '../notify/hours.ts';
import { sparseObject } from '../sparse-object.ts';
import { type CheckSpec, checkTypeSchemas } from './check-types.ts';
import { type Decoded, type DecodeOptions, decode } from './decode.ts';
import { dependenciesOf, dependsOnKey, labelsKey, labelsOf } from './dependencies.ts';
import { duration, ignored, limit, type Refuse } from './fields.ts';
import { likelyMistake } from './likely-mistakes.ts';
import { type DefinitionProblem, type ParsedDefinition, type Path, problem } from './problem.ts';
import { consulTypeKeys, unusedKeys } from './unused-keys.ts';

/**
 * Minimum interval of a check. A shorter interval is raised to this value, as in Consul, but rollcall also
 * warns about it.
 */
const intervalMsMin = 1_000;
const deregisterAfterMsMin = 60_000;
/** Default polling interval of an alias check that mirrors a check on another node. */
const aliasIntervalMs = 10_000;
const staleAfterDefault = 3;

const commonKeys = {
  id: boundedCheckId
    .optional()
    .describe('Id of the check, which must be unique on this agent; default: the name of the check.'),
  name: boundedCheckId.optional().describe('Name under which the check appears in lists and notifications.'),
  notes: z.string().optional().describe('Free text, shown with the check, and in the messages about it.'),
  service_id: boundedName
    .optional()
    .describe(
      'Id of the service to which the check belongs. Without this key, the check belongs to the node.',
    ),
  token: z
    .string()
    .optional()
    .describe(
      'ACL token with which an alias check reads the health of another node; default: the token of its service, or else of the agent.',
    ),
  status: z
    .enum(['passing', 'warning', 'critical'])
    .optional()
    .describe('Status until the first result; default: pending.'),
  interval: duration.optional().describe('Time between two runs, at least 1s.'),
  timeout: duration
    .optional()
    .describe(
      'How long one run of the check may take; default: 30s for scripts, and 10s for the other types.',
    ),
  retry_interval: duration
    .optional()
    .describe(
      'Time between two runs while the newest result differs from the status, for example after the first of three failures that `failures_before_critical` requires; default: `interval`.',
    ),
  recovery_interval: duration
    .optional()
    .describe(
      'Time between two runs while the check is critical; default: `interval`, but at most 1m for a network check of a target.',
    ),
  recovery_interval_max: duration
    .optional()
    .describe(
      'Makes a check run less often during a long failure: `recovery_interval` doubles after every ten failed runs, up to this value. Without this key, the interval does not grow.',
    ),
  cron: z
    .string()
    .optional()
    .describe(
      'Cron expression, such as "*/5 * * * *", that says when the check runs. Use it instead of `interval`.',
    ),
  timezone: z
    .string()
    .optional()
    .describe(
      'Time zone of `cron`; default: that of the host, and with `rollcall apply` that of the cluster.',
    ),
  success_before_passing: z
    .int()
    .nonnegative()
    .optional()
    .describe('Number of passing results in a row that make the check passing; default: 1.'),
  failures_before_warning: z
    .int()
    .nonnegative()
    .optional()
    .describe(
      'Number of failed runs in a row that make the check a warning; default: the value of `failures_before_critical`.',
    ),
  failures_before_critical: z
    .int()
    .nonnegative()
    .optional()
    .describe(
      'Number of failed runs in a row that make the check critical; default: 1. Without this key, a check of a target first repeats a failed run after 3s, or after its `retry_interval`.',
    ),
  stale_after: z
    .number()
    .nonnegative()
    .optional()
    .describe(
      'If the check has had no new result for this number of intervals plus its timeout, its status becomes `stale`; default: 3. With 0, the check never becomes stale.',
    ),
  output_max_size: z
    .int()
    .optional()
    .describe('Maximum size of the output that the agent keeps from one run, in bytes; default: 4096.'),
  deregister_critical_service_after: duration
    .optional()
    .describe('Remove the service after this check has been critical for this time, at least 1m.'),
  start_period: duration
    .optional()
    .describe(
      'How long a check may fail without a notification after it was registered or its agent has started. The period ends early when the check passes; default: 1m.',
    ),
  affects_discovery: z
    .boolean()
    .optional()
    .describe(
      'With true, a failure removes the service of the check, or else all services of its host, from DNS answers and from the results of `?passing`. With false, a failure is only notified. Default: true for a check of a service or a target, with two exceptions. A check with a pattern, such as `disk: "*"`, only notifies. So does a check of the type `tls`, `disk`, `memory`, `load` or `snmp` that has only reached its threshold.',
    ),
  once_per_site: z
    .boolean()
    .optional()
    .describe(
      'With true, the check belongs to the site of this host, and only one of the agents that have it runs it at a time; default: false.',
    ),
  labels: labelsKey,
  depends_on: dependsOnKey,
};

/** Consul's keys that have no effect. They are accepted, so that Consul's definitions load unchanged. */
const ignoredKeys = {
  proxy_http: ignored,
  proxy_grpc: ignored,
  namespace: ignored,
  partition: ignored,
  enterprise_meta: ignored,
};

type UnionToIntersection<Union> = (Union extends unknown ? (part: Union) => void : never) extends (
  whole: infer Whole,
) => void
  ? Whole
  : never;
type TypeKeys = UnionToIntersection<(typeof checkTypeSchemas)[number]['keys']>;

const typeKeys = Object.assign(
  {},
  ...checkTypeSchemas.map((schema) => schema.keys),
  // Each check type describes these two keys in its own way. The JSON Schema of all checks needs a
  // description that fits every type.
  { warning: limit.optional(), critical: limit.optional() },
) as TypeKeys;

/** A definition with snake_case keys, for the JSON Schema. */
export const checkInput = sparseObject({ ...commonKeys, ...typeKeys, ...ignoredKeys }).describe(
  'A check. It has exactly one key that selects its type, such as `http` or `tcp`.',
);
export type CheckInput = z.output<typeof checkInput>;

export interface CheckDefinition {
  readonly id: string;
  readonly name: string;
  readonly notes: string;
  /** ID of the service that the check belongs to, or '' for a node-level check. */
  readonly serviceId: string;
  /** ACL token; must not be shown. */
  readonly token: string;
  /** Status before the first result; null: pending. */
  readonly initialStatus: 'passing' | 'warning' | 'critical' | null;
  /** Time between runs in milliseconds, or 0 if the check has no interval, as with TTL and cron checks. */
  readonly intervalMs: number;
  readonly cron: { readonly expression: string; readonly timezone: string } | null;
  readonly timeoutMs: number;
  readonly retryIntervalMs: number | null;
  readonly recoveryIntervalMs: number | null;
  readonly recoveryIntervalMaxMs: number | null;
  /** The three thresholds: how many consecutive results it takes to change the status. Each is at least 1. */
  readonly successBeforePassing: number;
  readonly failuresBeforeWarning: number;
  readonly failuresBeforeCritical: number;
  /**
   * Set on a check of a target without `failures_before_critical`. Unless the check is critical already, a failed
   * run does not count, and is repeated this many milliseconds after its end.
   */
  readonly repeatAfterMs?: number;
  /** Number of intervals without a result after which the check is stale; 0: never. */
  readonly staleAfterIntervals: number;
  /** Maximum bytes of output to keep, or null to use the agent's limit. */
  readonly outputBytesMax: number | null;
  readonly deregisterServiceAfterMs: number | null;
  /**
   * The values of `start_period` and `affects_discovery`. A missing `affectsDiscovery` means true, so
   * whatever reads a check that only notifies by default sets it to false.
   */
  readonly startPeriodMs?: number;
  readonly affectsDiscovery?: boolean;
  /** Set if the check belongs to the site, and runs only while the leader lets this agent run it. */
  readonly oncePerSite?: boolean;
  /** Labels for routing and silencing notifications. Missing if the check has none. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The check's dependencies, including those inherited from its service. Missing if there are none. */
  readonly dependsOn?: readonly Dependency[];
  /**
   * Set by the agent on the check of a failing mount, unit or container: the id of the check whose pattern
   * found it.
   */
  readonly itemOf?: string;
  /**
   * Set by the agent on a check from the unchanged `checks.yaml` of the package. A fleet check replaces such
   * a check.
   */
  readonly isDefault?: boolean;
  /** Of a fleet check: the id of a default check that does not run on the hosts that run this check. */
  readonly replacesDefault?: string;
  readonly spec: CheckSpec;
}

/** Values that a check inherits from its service. */
export interface EnclosingService {
  readonly id: string;
  readonly name: string;
  /** Position of the check among the checks of the service, starting at 1, or 0 if it is the only check. */
  readonly position: number;
  readonly dependsOn: readonly Dependency[];
}

export interface Finding {
  readonly errors: DefinitionProblem[];
  readonly warnings: DefinitionProblem[];
}

/** Parses a check that is not nested in a service definition. Reports all errors at once. */
export function parseCheckDefinition(
  value: unknown,
  options: DecodeOptions = {},
): ParsedDefinition<CheckDefinition> {
  const decoded = decode(checkInput, value, options);
  const found: Finding = { errors: [...decoded.problems], warnings: [] };
  if (decoded.raw === undefined) return { ok: false, errors: found.errors };
  const definition = buildCheck(decoded.raw, [], decoded, null, found);
  if (found.errors.length > 0) return { ok: false, errors: found.errors };
  return { ok: true, definition: definition!, warnings: found.warnings };
}

/**
 * Builds a check definition from `raw`, which is found at path `at` in the decoded input. Errors and warnings
 * are added to `found`. Returns null if `raw` selects no check type.
 */
export function buildCheck(
  raw: CheckInput,
  at: Path,
  decoded: Decoded<unknown>,
  service: EnclosingService | null,
  found: Finding,
): CheckDefinition | null {
  const place = (key: string | Path): Path => decoded.spelt([...at, ...[key].flat()]);
  const refuse: Refuse = (key, message, consul) =>
    found.errors.push(problem(place(key), message, consul === undefined ? {} : { consul }));

  const isFaulty = (key: string) => decoded.isFaulty([...at, key]);
  const name = raw.name || (service === null ? (raw.id ?? '') : `Service '${service.name}' check`);
  if (name === '' && !isFaulty('name')) refuse([], 'needs a name', 'Missing check name');
  const schema = chooseType(raw, isFaulty, refuse);
  if (schema === null) return null;

  for (const key of Object.keys(raw)) {
    // Only the schema of fleet checks accepts `replaces_default`.
    const common = Object.hasOwn(commonKeys, key) || key === 'replaces_default';
    if (common || Object.hasOwn(schema.keys, key)) continue;
    const problems = isOwnTypeKey(key) ? found.errors : found.warnings;
    problems.push(problem(place(key), whyUnused(key, raw, schema)));
  }
  const errorsBefore = found.errors.length;
  // TypeScript cannot call `spec` on the union of all check types. The cast is safe, because each type reads
  // only its own keys from `raw`.
  const spec = (schema.spec as (raw: CheckInput, refuse: Refuse) => CheckSpec)(raw, refuse);
  for (const [key, message] of unusedKeys(spec, isGiven(raw.cron))) {
    if (isGiven(raw[key as keyof CheckInput])) refuse(key, message);
  }
  const serviceId = service?.id ?? raw.service_id ?? '';
  // By default, a check with a pattern such as `disk: "*"` does not affect service discovery. The pattern
  // also finds disks and units that no service needs, and their failure must not take the host's services out
  // of DNS.
  const ofPattern = 'pattern' in spec ? { affectsDiscovery: false } : {};
  const isOfConsul = decoded.isOfConsul(at);
  const meant = isOfConsul ? { ...consulKeysFor({ spec, serviceId, ...ofPattern }), ...raw } : raw;
  const mistake = found.errors.length === errorsBefore ? likelyMistake(spec, meant) : null;
  if (mistake !== null) {
    const { key, message, isRefused, isAboutSilence } = mistake;
    found.warnings.push({
      ...problem(place(key), message),
      ...(isRefused && { isRefused }),
      ...(isAboutSilence && { isAboutSilence }),
    });
  }
  if (raw.timezone !== undefined) found.warnings.push(...refusedZone(raw.timezone, place('timezone')));
  const failuresBeforeCritical = Math.max(1, raw.failures_before_critical ?? 1);
  const failuresBeforeWarning = Math.max(1, raw.failures_before_warning ?? failuresBeforeCritical);
  if (failuresBeforeWarning > failuresBeforeCritical) {
    refuse(
      'failures_before_warning',
      `must not be greater than failures_before_critical (${failuresBeforeCritical})`,
    );
  }
  if (raw.output_max_size !== undefined && raw.output_max_size < 0) {
    refuse('output_max_size', 'must be positive', 'Invalid check: MaxOutputMaxSize must be positive');
  }
  if ((raw.start_period ?? 0) < 0) refuse('start_period', 'must not be negative');
  if (raw.once_per_site && (service !== null || raw.service_id))
    refuse('once_per_site', 'cannot be used for the check of a service');
  else if (raw.once_per_site && (raw.cron || spec.type === 'ttl' || spec.type === 'alias'))
    refuse('once_per_site', 'cannot be combined with cron, ttl or an alias');
  const labels = labelsOf(raw.labels, refuse);
  const dependsOn = [...(service?.dependsOn ?? []), ...dependenciesOf(raw.depends_on, refuse)];
  const affectsDiscovery = meant.affects_discovery ?? ofPattern.affectsDiscovery;
  const id = raw.id || idOf(name, service);
  // Refuse a reserved id. For a check with a pattern, also test the prefix `ID:`, because the checks of its
  // failing items get ids such as `units:nginx.service`.
  if (isReservedCheckId(id) || ('pattern' in spec && isReservedCheckId(`${id}:`)))
    refuse(raw.id ? 'id' : 'name', reservedIdText('check', id));
  const definition: CheckDefinition = {
    id,
    name,
    notes: raw.notes ?? '',
    serviceId,
    token: raw.token ?? '',
    initialStatus: raw.status ?? null,
    ...timetable(raw, schema, isFaulty, refuse, (key, message) =>
      found.warnings.push(problem(place(key), message)),
    ),
    successBeforePassing: Math.max(1, raw.success_before_passing ?? 1),
    failuresBeforeWarning,
    failuresBeforeCritical,
    staleAfterIntervals: raw.stale_after ?? staleAfterDefault,
    outputBytesMax: raw.output_max_size || null,
    deregisterServiceAfterMs: raised(raw.deregister_critical_service_after, deregisterAfterMsMin),
    ...(raw.start_period !== undefined && { startPeriodMs: raw.start_period }),
    ...(affectsDiscovery !== undefined && { affectsDiscovery }),
    ...(raw.once_per_site && { oncePerSite: true }),
    ...(labels !== undefined && { labels }),
    ...(dependsOn.length > 0 && { dependsOn }),
    spec,
  };
  return isOfConsul ? withConsulMeaning(definition) : definition;
}

function idOf(name: string, service: EnclosingService | null): string {
  if (service === null) return name;
  return service.position === 0 ? `service:${service.id}` : `service:${service.id}:${service.position}`;
}

/**
 * Whether the definition has neither a check type nor a schedule. Consul silently drops such a check from a
 * service definition.
 */
export function isEmptyCheck(raw: CheckInput): boolean {
  return (
    raw.interval === undefined &&
    raw.ttl === undefined &&
    raw.cron === undefined &&
    !Object.keys(raw).some(isOwnTypeKey) &&
    !checkTypeSchemas.some((schema) => schema.chosenBy.some((key) => isGiven(raw[key as keyof CheckInput])))
  );
}

function isOwnTypeKey(key: string): boolean {
  return Object.hasOwn(typeKeys, key) && !consulTypeKeys.has(key);
}

type AnyCheckType = (typeof checkTypeSchemas)[number];

function chooseType(
  raw: CheckInput,
  isFaulty: (key: string) => boolean,
  refuse: Refuse,
): AnyCheckType | null {
  const chosen: Array<{ schema: AnyCheckType; key: string }> = [];
  for (const schema of checkTypeSchemas) {
    const key = schema.chosenBy.find((key) => isGiven(raw[key as keyof CheckInput]));
    // In a docker check, `args` is the command to run in the container, so it does not also select the script
    // type.
    const taken = schema.type === 'script' && chosen.some((other) => other.schema.type === 'docker');
    if (key !== undefined && !taken) chosen.push({ schema, key });
  }
  const [first] = chosen;
  if (first === undefined) {
    const keys = checkTypeSchemas.flatMap((schema): readonly string[] => schema.chosenBy);
    if (keys.some(isFaulty)) return null;
    const replaced = [raw.id, 'replaces_default' in raw && raw.replaces_default].find(isDefaultCheckId);
    const message = replaced
      ? `replaces the whole default check ${replaced}, so it needs all keys, not only the changed ones: copy the check from /usr/lib/rollcall/etc/checks.yaml, and change the copy`
      : `needs one of ${keys.join(', ')}`;
    refuse([], message, 'Invalid check: TTL must be > 0 for TTL checks');
    return null;
  }
  if (isGiven(raw.ttl) && isGiven(raw.interval)) {
    refuse(
      'interval',
      'cannot be combined with ttl',
      'Invalid check: Interval and TTL cannot both be specified',
    );
  }
  return first.schema;
}

/** What to write instead of a key of another check type, by `TYPE.KEY`. */
const adviceForType: Readonly<Record<string, string>> = {
  'http.expect': 'write assert: with status, body, body_regex or json',
  'http.send': 'write body and method',
  'dns.expect': 'write dns_expect',
  'snmp.expect': 'write snmp_expect',
  'tls.expect': 'write a tcp check with tcp_use_tls: true',
  'tls.send': 'write a tcp check with tcp_use_tls: true',
  'tcp.assert': 'write expect: REGULAR_EXPRESSION',
  'udp.assert': 'write expect: REGULAR_EXPRESSION',
};

/**
 * Returns the message that explains why `key` has no effect in a check of this type. If a definition has keys
 * of several types, only the first type applies, as in Consul.
 */
function whyUnused(key: string, raw: CheckInput, schema: AnyCheckType): string {
  if (Object.hasOwn(ignoredKeys, key)) return 'has no meaning here';
  const names = (each: AnyCheckType) => (each.chosenBy as readonly string[]).includes(key);
  if (isGiven(raw[key as keyof CheckInput]) && checkTypeSchemas.some(names)) {
    return `has no effect: this is a check of type ${schema.type}; make two checks of them`;
  }
  const advice = adviceForType[`${schema.type}.${key}`];
  return `has no meaning for a check of type ${schema.type}${advice ? `: ${advice}` : ''}`;
}

/** Refuses an abbreviation with which the definition can run. A zone that does not exist is an error instead. */
export function refusedZone(name: string | undefined, path: Path): DefinitionProblem[] {
  const message = abbreviationError(name);
  return message !== null && isTimezone(name!) ? [{ ...problem(path, message), isRefused: true }] : [];
}

/**
 * Whether a field is really set. Consul's API clients send all fields, with an empty value such as '' or 0
 * for those that are not set.
 */
function isGiven(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  return value !== undefined && value !== '' && value !== 0 && value !== false;
}

function timetable(
  raw: CheckInput,
  schema: AnyCheckType,
  isFaulty: (key: string) => boolean,
  refuse: Refuse,
  warn: (key: string, message: string) => void,
): Pick<
  CheckDefinition,
  'intervalMs' | 'cron' | 'timeoutMs' | 'retryIntervalMs' | 'recoveryIntervalMs' | 'recoveryIntervalMaxMs'
> {
  const positive = (key: 'interval' | 'retry_interval' | 'recovery_interval' | 'recovery_interval_max') => {
    const value = raw[key];
    if (value === undefined || value === 0) return null;
    if (value < 0) refuse(key, 'must be longer than 0');
    else if (value < intervalMsMin) warn(key, 'is raised to 1s, the shortest interval');
    return Math.max(intervalMsMin, value);
  };
  const interval = positive('interval');
  const zones = { written: raw.timezone, ofHost: () => hostZone().name };
  const cron = raw.cron ? { expression: raw.cron, timezone: zoneOf('check of a host', zones) } : null;
  if (cron !== null) {
    const parsed = parseCron(cron.expression, cron.timezone);
    if (!isTimezone(cron.timezone)) refuse('timezone', zoneError(cron.timezone)!);
    else if (!parsed.ok) refuse('cron', parsed.message);
    if (interval !== null) refuse('cron', 'cannot be combined with interval');
  }
  const isTimed = interval !== null || cron !== null || isFaulty('interval') || isFaulty('cron');
  if (schema.timetable === 'required' && !isTimed) {
    refuse([], 'needs an interval', 'Invalid check: Interval must be > 0 for Script, HTTP, or TCP checks');
  }
  if (raw.timeout !== undefined && raw.timeout < 0) refuse('timeout', 'must be longer than 0');
  return {
    intervalMs: interval ?? (schema.timetable === 'optional' && cron === null ? aliasIntervalMs : 0),
    cron,
    timeoutMs: raw.timeout || schema.timeoutMs,
    retryIntervalMs: positive('retry_interval'),
    recoveryIntervalMs: positive('recovery_interval'),
    recoveryIntervalMaxMs: positive('recovery_interval_max'),
  };
}

function raised(value: number | undefined, min: number): number | null {
  return value === undefined || value <= 0 ? null : Math.max(min, value);
}
