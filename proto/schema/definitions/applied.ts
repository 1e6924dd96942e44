/**
 * The definitions that `rollcall apply` stores on the servers: fleet checks, which run on many hosts;
 * targets, which are hosts or URLs without an agent that other agents check; and cron jobs.
 */

import * as z from 'zod';
import { isHost } from '../../parse/address.ts';
import { hasLiteralSecret } from '../../secrets/literal-secrets.ts';
import { hasNamedSecret } from '../../secrets/named-secrets.ts';
import { parseCron } from '../../time/cron.ts';
import { zoneError } from '../../time/zone-names.ts';
import { zoneOf } from '../../time/zone-rule.ts';
import { formatPath } from '../../wording/key-path.ts';
import { findTitleError, titleLengthMax } from '../../wording/node-title.ts';
import { type AppliedRight, referencesIn, rightsNeeded } from '../applied-rights.ts';
import { boundedName } from '../bounded.ts';
import type { Labelled } from '../check-labels.ts';
import { factsOf, networkTypes } from '../check-type-table.ts';
import type { definitionKinds } from '../constants.ts';
import { defaultCheckIds, isDefaultCheckId } from '../default-checks.ts';
import { nodeMeta, nodeNamePattern, nodeNameRule } from '../node-meta.ts';
import { isTimezone } from '../notify/hours.ts';
import {
  buildCheck,
  type CheckDefinition,
  type CheckInput,
  checkInput,
  type Finding,
  refusedZone,
} from './check.ts';
import { type Decoded, decode } from './decode.ts';
import { dependenciesOf, dependsOnKey, labelsKey, labelsOf } from './dependencies.ts';
import { duration, type Refuse, textOrList } from './fields.ts';
import { levelOfKeys } from './key-levels.ts';
import { endpointOf, ownAddressIn } from './own-address.ts';
import { type ParsedDefinition, type Path, problem } from './problem.ts';

export type DefinitionKind = (typeof definitionKinds)[number];

/**
 * Returns the key that must be unique among all definitions stored by `rollcall apply`. Targets and cron jobs
 * both become nodes in the catalog, so they share one namespace. That namespace ignores case, as catalog
 * queries do.
 */
export function uniqueName(kind: DefinitionKind, name: string): string {
  return kind === 'fleet_checks' ? `check ${name}` : `node ${name.toLowerCase()}`;
}

/** Maximum length of one definition as JSON, in characters. */
const sourceLengthMax = 64 * 1024;
const agentsDefault = 3;
const agentsMax = 9;
/** The pause before a check of a target repeats a failed run, so that one lost request is no outage. */
const repeatAfterMsDefault = 3_000;
/** Without this limit, a restart of 8 s would count as 10 minutes of down time for a website with `interval: 10m`. */
const recoveryIntervalMsDefault = 60_000;
export const checksOfTargetMax = 100;
const patternsMax = 64;
/** Default time by which a cron job may be late. It is one hour, as in Healthchecks.io. */
const graceMsDefault = 3_600_000;

const siteKey = textOrList.optional().describe('Sites of remote hosts, with the same patterns as `node`.');

const selectKey = z
  .strictObject({
    node: textOrList.optional().describe('Node names, with `*` and `?`; a leading `!` excludes.'),
    site: siteKey,
    meta: z
      .record(z.string(), textOrList)
      .optional()
      .describe('Values of `node_meta`, with the same patterns. All keys must match.'),
  })
  .optional();

const receiversKey = textOrList
  .optional()
  .describe(
    'Receivers that are notified in addition to the default ones. `"!NAME"` leaves out a default receiver.',
  );

const nodeKeys = {
  name: z.string().optional().describe('Its node name in the catalog.'),
  title: z
    .string()
    .optional()
    .describe(
      `The text that pages and notifications show in place of the name: one line of up to ${titleLengthMax} characters.`,
    ),
  meta: nodeMeta.optional().describe('Metadata of that node.'),
  labels: labelsKey,
  depends_on: dependsOnKey,
  receivers: receiversKey,
};

export const appliedInputs = {
  fleet_checks: checkInput
    .extend({
      select: selectKey.describe('The hosts that run it; default: all.'),
      receivers: receiversKey,
      replaces_default: z
        .enum(defaultCheckIds)
        .optional()
        .describe(
          'Id of a default check of the package, such as `host-disks`. The hosts that run this fleet check stop running that default check.',
        ),
    })
    .describe('A check for many hosts. It has affects_discovery: false by default, also with a service.'),
  targets: z
    .strictObject({
      ...nodeKeys,
      address: boundedName.optional().describe('Its address in the catalog and in DNS.'),
      from: z
        .strictObject({
          agents: z.int().min(1).max(agentsMax).optional().describe('How many check it; default: 3.'),
          spread: z
            .string()
            .optional()
            .describe('A key of `node_meta`: choose agents with different values.'),
          site: siteKey.describe('Short for `select: {site: …}`.'),
          select: selectKey.describe('The agents that may check it; default: all.'),
        })
        .optional(),
      checks: z.array(checkInput).optional().describe('Checks over the network, or scripts.'),
    })
    .describe('Something without an agent, which several agents check.'),
  cron_jobs: z
    .strictObject({
      ...nodeKeys,
      cron: z.string().optional().describe('When the job starts: "0 3 * * *".'),
      timezone: z
        .string()
        .optional()
        .describe(
          'Time zone of `cron`; default: that of the host that runs the job. Until the servers know that zone, they use the zone of the cluster.',
        ),
      every: duration.optional().describe('Instead of cron: the time from one success to the next.'),
      grace: duration.optional().describe('How late the job may report its success; default: 1h.'),
      post_only: z
        .boolean()
        .optional()
        .describe(
          'Accept reports only with POST, so that a link preview does not count as a run; default: false.',
        ),
      notes: z.string().optional().describe('Free text, shown with the job, and in the messages about it.'),
    })
    .describe('A job that reports each run to a secret URL.'),
};

/**
 * Selects hosts by node name and node metadata, with patterns for `matchesPatterns`. A selector without
 * patterns matches all hosts.
 */
export interface Selector {
  readonly node: readonly string[];
  readonly meta: ReadonlyArray<readonly [key: string, patterns: readonly string[]]>;
}

export interface FleetCheckDefinition {
  readonly definition: CheckDefinition;
  readonly rights: readonly AppliedRight[];
  /** The command level that an agent must support to run the check. Missing if all agents do. */
  readonly level?: number;
  /** Set if an editor has written the check. It then gets none of the host's rights, and no loopback address. */
  readonly isRestricted?: true;
  /**
   * The JSON text of the check, present only if the check refers to files or variables. The agent resolves
   * those references and builds the `spec` from the result.
   */
  readonly source?: string;
}

/** What decides which hosts get a fleet check or a target. */
export interface Distributed {
  readonly select: Selector;
  /** Set if a secret is written out in the definition, or may be among the arguments of a program. */
  readonly hasSecret?: true;
  /**
   * Set if `hasNamedSecret` does not find that secret. All remote hosts then get the definition until the upgrade
   * is finalized. If it was stored by then, the hosts of that time keep it.
   */
  readonly exemption?: 'untilFinalized' | 'formerHosts';
}

interface WithRefusal {
  /** The first reason why the definition cannot be submitted, although it can run. See `isRefused`. */
  readonly refusal?: string;
}

interface WithReceivers {
  /** Names of receivers that are told, and `!NAME` for default receivers that are not. Missing if empty. */
  readonly receivers?: readonly string[];
}

export interface FleetCheck extends FleetCheckDefinition, Distributed, WithReceivers, WithRefusal {
  readonly name: string;
}

interface AppliedNode extends WithReceivers, WithRefusal {
  readonly name: string;
  readonly title?: string;
  readonly meta: Readonly<Record<string, string>>;
}

export interface Target extends AppliedNode, Distributed {
  readonly address: string;
  readonly agents: number;
  /**
   * A `node_meta` key, such as `zone`. The servers prefer to have the target checked by agents that have
   * different values for this key. '' means no such preference.
   */
  readonly spread: string;
  /**
   * Set if the target has no `depends_on`, and all its checks connect to this one host. If a member
   * advertises this address, the target depends on that member.
   */
  readonly hostAddress?: string;
  /** Set if the target has no `depends_on`, and all its checks reach the host that runs them, as `localhost` does. */
  readonly isLocal?: true;
  readonly checks: readonly FleetCheckDefinition[];
}

export interface CronJob extends AppliedNode, Labelled {
  readonly notes: string;
  /** With `isInClusterZone`, no zone is written, and `timezone` holds only until that of the job's host is known. */
  readonly schedule:
    | { readonly cron: string; readonly timezone: string; readonly isInClusterZone?: true }
    | { readonly everyMs: number };
  readonly graceMs: number;
  readonly isPostOnly: boolean;
}

export interface AppliedDefinitions {
  fleet_checks: FleetCheck;
  targets: Target;
  cron_jobs: CronJob;
}

interface Parsing {
  readonly value: unknown;
  readonly decoded: Decoded<unknown>;
  readonly found: Finding;
  readonly refuse: Refuse;
  readonly clusterZone: string | undefined;
}

type Raw<Kind extends DefinitionKind> = z.output<(typeof appliedInputs)[Kind]>;

const builders: {
  [Kind in DefinitionKind]: (raw: Raw<Kind>, parsing: Parsing) => AppliedDefinitions[Kind] | null;
} = { fleet_checks: buildFleetCheck, targets: buildTarget, cron_jobs: buildCronJob };

/**
 * Parses one definition of the given kind, and reports all errors at once. Durations must have a unit. A
 * schedule without a zone gets `clusterZone`, or else UTC.
 */
export function parseAppliedDefinition<Kind extends DefinitionKind>(
  kind: Kind,
  value: unknown,
  clusterZone?: string,
): ParsedDefinition<AppliedDefinitions[Kind]> {
  const valid = validateAppliedDefinition(kind, value, clusterZone);
  if (!valid.ok) return valid;
  const { definition, warnings } = valid;
  // Only a valid definition is searched, because an invalid one can be nested to any depth.
  const hasSecret = kind !== 'cron_jobs' && (hasLiteralSecret(value) || hasArguments(definition));
  const isExempt = hasSecret && !hasArguments(definition) && !hasNamedSecret(value);
  const refused = warnings.find(({ isRefused, isAboutSilence }) => isRefused && !isAboutSilence);
  const refusal = refused && `${formatPath(refused.path)} ${refused.message}`;
  return {
    ok: true,
    definition: {
      ...definition,
      ...(hasSecret && { hasSecret }),
      ...(isExempt && { exemption: 'untilFinalized' }),
      ...(refusal && { refusal }),
    },
    warnings,
  };
}

/** Finds the same errors and warnings, but leaves out `hasSecret`, `exemption` and `refusal`, which only servers need. */
export function validateAppliedDefinition<Kind extends DefinitionKind>(
  kind: Kind,
  value: unknown,
  clusterZone?: string,
): ParsedDefinition<AppliedDefinitions[Kind]> {
  const source = JSON.stringify(value);
  if (source.length > sourceLengthMax) {
    return { ok: false, errors: [problem([], `is longer than ${sourceLengthMax / 1024} KiB`)] };
  }
  const decoded = decode(appliedInputs[kind], value, { numericDurations: 'refused' });
  const found: Finding = { errors: [...decoded.problems], warnings: [] };
  if (decoded.raw === undefined) return { ok: false, errors: found.errors };
  const refuse: Refuse = (key, message) => found.errors.push(problem(decoded.spelt([key].flat()), message));
  const definition = builders[kind](decoded.raw as Raw<Kind>, { value, decoded, found, refuse, clusterZone });
  // Allow references to files and environment variables only in the fields that just the checking agent uses.
  // In any other field, the servers would publish the resolved value, which may be a secret, in the catalog.
  const published = () => JSON.stringify(definition, (key, inner) => (checkOwnKeys.has(key) ? null : inner));
  if (source.includes('$') && hasReference(published())) {
    refuse([], 'may refer to files and variables only in the keys of a check type, such as http or header');
  }
  if (found.errors.length > 0) return { ok: false, errors: found.errors };
  return { ok: true, definition: definition!, warnings: found.warnings };
}

/** Whether a check passes arguments to a program. No name tells that the value after `-p` is a password. */
function hasArguments(parsed: AppliedDefinitions[DefinitionKind]): boolean {
  const checks = 'checks' in parsed ? parsed.checks : 'definition' in parsed ? [parsed] : [];
  return checks.some(({ definition: { spec } }) => 'args' in spec && spec.args.length > 1);
}

/** Returns the command level that the cluster must have reached to store this valid definition. */
export function levelOfDefinition(kind: DefinitionKind, value: unknown): number {
  const { raw } = decode(appliedInputs[kind], value);
  if (kind === 'fleet_checks') return levelOfKeys('check', raw);
  return Math.max(levelOfKeys(kind, raw), levelOfKeys('check', (raw as Raw<'targets'>).checks));
}

/** The fields of a `FleetCheckDefinition` that only the agent running the check uses. */
const checkOwnKeys: ReadonlySet<string> = new Set(['spec', 'source']);

function hasReference(text = ''): boolean {
  return referencesIn(text).length > 0;
}

function buildFleetCheck(
  { select, receivers, ...raw }: Raw<'fleet_checks'>,
  parsing: Parsing,
): FleetCheck | null {
  // Only the servers need `receivers`, so agents do not get that key.
  const value = { ...Object(parsing.value), [parsing.decoded.spelt(['receivers'])[0]!]: undefined };
  const check = buildCheckDefinition({ affects_discovery: false, ...raw }, [], { ...parsing, value });
  const named = receiversOf(receivers, parsing.refuse);
  if (raw.deregister_critical_service_after !== undefined && raw.affects_discovery !== true) {
    parsing.refuse(
      'deregister_critical_service_after',
      'removes the service from discovery, so it needs affects_discovery: true',
    );
  }
  const selector = selectorOf(select, ['select'], parsing.refuse);
  if (check === null) return null;
  const { id } = check.definition;
  const replacesDefault = raw.replaces_default;
  if (replacesDefault && isDefaultCheckId(id))
    parsing.refuse('replaces_default', `needs a check with an id of its own, such as ${replacesDefault}-db`);
  const definition = { ...check.definition, ...(replacesDefault && { replacesDefault }) };
  return { ...check, definition, name: id, select: selector, ...named };
}

function receiversOf(given: string | string[] | undefined, refuse: Refuse): WithReceivers {
  const receivers = [...new Set([given ?? []].flat())];
  for (const entry of receivers) {
    if (!/^!?[\w-]{1,64}$/.test(entry))
      refuse('receivers', 'must be names of receivers, such as [mail, "!chat"]. A name with ! needs quotes');
    else if (receivers.includes(`!${entry}`)) refuse('receivers', `has both "${entry}" and "!${entry}"`);
  }
  return receivers.length === 0 ? {} : { receivers };
}

function buildTarget(raw: Raw<'targets'>, parsing: Parsing): Target {
  const { refuse, decoded } = parsing;
  const { from = {}, address = '', checks: given = [] } = raw;
  if (address !== '' && !isHost(address)) refuse('address', 'is neither an IP address nor a host name');
  if (given.length === 0 && !decoded.isFaulty(['checks'])) refuse('checks', 'needs at least one check');
  if (given.length > checksOfTargetMax) refuse('checks', `must have at most ${checksOfTargetMax} checks`);
  const ids = new Set<string>();
  const checks = given.slice(0, checksOfTargetMax).flatMap((own, index) => {
    const at = ['checks', index];
    const labels = { ...raw.labels, ...own.labels };
    const dependsOn = [...(raw.depends_on ?? []), ...(own.depends_on ?? [])];
    const check = buildCheckDefinition({ ...own, labels, depends_on: dependsOn }, at, parsing);
    if (check === null) return [];
    const { id, spec, serviceId } = check.definition;
    if (ids.has(id)) refuse(at, `the check id "${id}" is taken in this target; give it another id`);
    ids.add(id);
    if (['host', 'agent'].includes(factsOf(spec.type).examines)) {
      refuse(at, `a check of type ${spec.type} says nothing about a target: put it into fleet_checks`);
    }
    if (serviceId !== '') refuse([...at, 'service_id'], 'cannot be used: a target has no services');
    if (own.status !== undefined) refuse([...at, 'status'], 'cannot be used: the agents decide the status');
    const { intervalMs, retryIntervalMs, recoveryIntervalMs } = check.definition;
    const isSlow = networkTypes.includes(spec.type) && intervalMs > recoveryIntervalMsDefault;
    const definition = {
      ...check.definition,
      recoveryIntervalMs: recoveryIntervalMs ?? (isSlow ? recoveryIntervalMsDefault : null),
      ...(own.failures_before_critical === undefined && {
        repeatAfterMs: retryIntervalMs ?? repeatAfterMsDefault,
      }),
    };
    return [{ ...check, definition }];
  });
  if (from.site !== undefined && from.select?.site !== undefined)
    refuse(['from', 'site'], 'cannot be combined with select.site');
  const select = selectorOf(from.select, ['from', 'select'], refuse);
  const [site = '', ...otherSites] = [from.site ?? from.select?.site ?? []].flat();
  // A target that only one site may check belongs to that site even before it has an agent.
  const meta = { ...(otherSites.length === 0 && nodeNamePattern.test(site) && { site }), ...raw.meta };
  const [hostAddress, ...otherHosts] = new Set(
    checks.map(({ definition }) => reachedHostOf(definition.spec)),
  );
  const hasParent = [raw, raw.meta, ...given].some((each) => each?.depends_on !== undefined);
  return {
    ...(hostAddress && otherHosts.length === 0 && !hasParent && { hostAddress }),
    ...(!hasParent && checks.every(({ definition }) => ownAddressIn(definition.spec)) && { isLocal: true }),
    ...nodeOf({ ...raw, meta }, parsing),
    address,
    agents: from.agents ?? agentsDefault,
    spread: from.spread ?? '',
    select: { ...select, meta: [...select.meta, ...selectorOf({ site: from.site }, ['from'], refuse).meta] },
    checks,
  };
}

/** Returns the host that a check connects to. An IPv6 address gets its shortest form, as in the catalog. */
export function reachedHostOf(spec: CheckDefinition['spec']): string | undefined {
  const host = spec.type === 'icmp' ? spec.host : endpointOf(spec)?.host;
  return host?.includes(':') ? URL.parse(`http://[${host}]`)?.hostname.slice(1, -1) : host;
}

/** An applied check runs at the same times on all hosts, so it must not be left to take the zone of a host. */
function withZone(raw: CheckInput, ofCluster?: string): CheckInput {
  return raw.cron ? { ...raw, timezone: zoneOf('applied check', { written: raw.timezone, ofCluster }) } : raw;
}

function buildCronJob(raw: Raw<'cron_jobs'>, parsing: Parsing): CronJob {
  const { refuse, decoded, found, clusterZone } = parsing;
  const { cron, every, grace = graceMsDefault } = raw;
  const timezone = zoneOf('cron job', { written: raw.timezone, ofCluster: clusterZone });
  const zone = { timezone, ...(!raw.timezone && clusterZone && { isInClusterZone: true as const }) };
  if (cron !== undefined) {
    const parsed = parseCron(cron, timezone);
    found.warnings.push(...refusedZone(raw.timezone, decoded.spelt(['timezone'])));
    if (!isTimezone(timezone)) refuse('timezone', zoneError(timezone)!);
    else if (!parsed.ok) refuse('cron', parsed.message);
    if (every !== undefined) refuse('every', 'cannot be combined with cron');
  } else if (every === undefined) {
    if (!decoded.isFaulty(['cron']) && !decoded.isFaulty(['every'])) refuse([], 'needs cron or every');
  } else if (raw.timezone !== undefined) refuse('timezone', 'has no effect without cron');
  if (every !== undefined && every < 1_000) refuse('every', 'must be at least 1s');
  if (grace < 1_000) refuse('grace', 'must be at least 1s');
  const labels = labelsOf(raw.labels, refuse);
  const dependsOn = dependenciesOf(raw.depends_on, refuse);
  return {
    ...nodeOf(raw, parsing),
    notes: raw.notes ?? '',
    schedule: cron === undefined ? { everyMs: every ?? 0 } : { cron, ...zone },
    graceMs: grace,
    isPostOnly: raw.post_only ?? false,
    ...(labels !== undefined && { labels }),
    ...(dependsOn.length > 0 && { dependsOn }),
  };
}

function nodeOf(raw: Raw<'cron_jobs' | 'targets'>, { refuse, decoded }: Parsing): AppliedNode {
  const { name, title, meta = {} } = raw;
  if (name === undefined) {
    if (!decoded.isFaulty(['name'])) refuse([], 'needs a name');
  } else if (!nodeNamePattern.test(name)) refuse('name', nodeNameRule);
  const node = { name: name ?? '', meta, ...receiversOf(raw.receivers, refuse) };
  if (title === undefined) return node;
  const error = hasReference(title) ? 'cannot refer to a file or variable' : findTitleError(title.trim());
  if (error === null) return { ...node, title: title.trim() };
  refuse('title', error);
  return node;
}

/**
 * Builds one check of a `rollcall apply` definition. Errors in values that refer to a file or variable are
 * ignored here, because only the agent can resolve and validate those values.
 */
function buildCheckDefinition(
  raw: CheckInput,
  at: Path,
  { value, decoded, found, clusterZone }: Parsing,
): FleetCheckDefinition | null {
  const own: Finding = { errors: [], warnings: found.warnings };
  const definition = buildCheck(withZone(raw, clusterZone), at, decoded, null, own);
  const textAt = (path: Path) => JSON.stringify(path.reduce((inner, key) => Object(inner)[key], value));
  const ofKnownValues = own.errors.filter(
    ({ path }) => path.length <= at.length || !hasReference(textAt(path)),
  );
  found.errors.push(...ofKnownValues);
  if (raw.once_per_site !== undefined)
    found.errors.push(
      problem(decoded.spelt([...at, 'once_per_site']), 'works only in the configuration files of an agent'),
    );
  if (definition === null) return null;
  const source = textAt(decoded.spelt(at));
  const rights = rightsNeeded(definition.spec, source);
  const level = levelOfKeys('check', raw);
  return {
    definition,
    rights,
    ...(level > 0 && { level }),
    ...(hasReference(source) && { source }),
  };
}

function selectorOf(raw: z.output<typeof selectKey>, at: Path, refuse: Refuse): Selector {
  const patternsOf = (given: string | string[], key: Path) => {
    const patterns = [given].flat();
    // An empty list would select all hosts, which is hardly what its author meant.
    if (patterns.length === 0 || patterns.includes('')) refuse([...at, ...key], 'must not be empty');
    if (patterns.length > patternsMax) refuse([...at, ...key], `must have at most ${patternsMax} patterns`);
    return patterns;
  };
  return {
    node: raw?.node === undefined ? [] : patternsOf(raw.node, ['node']),
    meta: [
      ...Object.entries(raw?.meta ?? {}).map(
        ([key, given]) => [key, patternsOf(given, ['meta', key])] as const,
      ),
      // The servers write the site of a remote host into its metadata.
      ...(raw?.site === undefined ? [] : [['site', patternsOf(raw.site, ['site'])] as const]),
    ],
  };
}

/**
 * Parses the `source` of a `FleetCheckDefinition`, after the agent has resolved its references to files and
 * variables.
 */
export function parseResolvedCheck(value: unknown): ParsedDefinition<CheckDefinition> {
  const decoded = decode(appliedInputs.fleet_checks, value);
  const found: Finding = { errors: [...decoded.problems], warnings: [] };
  const { select: _, ...raw } = decoded.raw ?? {};
  const definition = buildCheck(withZone(raw), [], decoded, null, found);
  if (definition === null || found.errors.length > 0) return { ok: false, errors: found.errors };
  return { ok: true, definition, warnings: found.warnings };
}
