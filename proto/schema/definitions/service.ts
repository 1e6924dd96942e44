/** Service definitions with Consul's fields. */

import * as z from 'zod';
import { isUnspecified } from '../../parse/address.ts';
import { boundedMap, boundedName, boundedTags } from '../bounded.ts';
import { isReservedServiceId, reservedIdText } from '../built-in-checks.ts';
import type { OwnService } from '../catalog.ts';
import {
  buildCheck,
  type CheckDefinition,
  checkInput,
  type EnclosingService,
  type Finding,
  isEmptyCheck,
} from './check.ts';
import { type Decoded, type DecodeOptions, decode } from './decode.ts';
import { dependenciesOf, dependsOnKey } from './dependencies.ts';
import { ignored, type Refuse } from './fields.ts';
import { type ParsedDefinition, type Path, problem } from './problem.ts';
import { mainPort, port, servicePorts } from './service-ports.ts';

const minPassingError = 'must be a number of instances from 1, or a share from 1% to 100%';
const metaPairsMax = 64;
const metaKeyLengthMax = 128;
const metaValueLengthMax = 512;

/** A definition with snake_case keys, for the JSON Schema. */
export const serviceInput = z
  .strictObject({
    id: boundedName
      .optional()
      .describe('Id of this instance, which must be unique on this agent; default: the name of the service.'),
    name: boundedName
      .optional()
      .describe('Name in the catalog and in DNS, the same for all instances. Required.'),
    tags: boundedTags
      .optional()
      .describe(
        'Tags of this instance. Catalog queries, DNS queries and notification routes can select instances by tag.',
      ),
    address: boundedName
      .optional()
      .describe('IP address or host name of this instance; default: the address of the node.'),
    port: port.optional().describe('Port of the service.'),
    ports: servicePorts,
    meta: z.record(z.string(), z.string()).optional().describe('Metadata, shown in the catalog.'),
    tagged_addresses: boundedMap(
      z.strictObject({
        address: boundedName.optional().describe('IP address or host name.'),
        port: port.optional().describe('Port at this address.'),
      }),
    )
      .optional()
      .describe('Further addresses of this instance, each under a name such as lan or wan.'),
    weights: z
      .strictObject({
        passing: z.int().optional().describe('Weight while all checks are passing.'),
        warning: z.int().optional().describe('Weight while a check has a warning.'),
        critical: ignored,
      })
      .optional()
      .describe('Weights of this instance in DNS SRV records; default: 1 for both statuses.'),
    enable_tag_override: z
      .boolean()
      .optional()
      .describe('Keep tags that were changed through the catalog API.'),
    check: checkInput.optional(),
    checks: z.array(checkInput).optional(),
    depends_on: dependsOnKey,
    min_passing: z
      .union([z.number(), z.string()], { error: minPassingError })
      .optional()
      .describe(
        'How many healthy instances the service needs: a number, or a share such as 50%; default: 1. With fewer, the whole service is a critical problem. An instance with a warning counts as healthy.',
      ),
    kind: boundedName
      .optional()
      .describe('The kind of the service, as in Consul. rollcall stores the value, but does not act on it.'),
    token: z
      .string()
      .optional()
      .describe(
        'ACL token for the alias checks of this service. It is not used to register the service: for that, the agent uses `acl.tokens.agent`.',
      ),
    connect: ignored,
    proxy: ignored,
    proxy_destination: ignored,
    socket_path: ignored,
    namespace: ignored,
    partition: ignored,
    locality: ignored,
  })
  .describe('A service of this host, with its checks.');
type ServiceInput = z.output<typeof serviceInput>;

/**
 * Keys for Consul's service mesh and enterprise version. They are accepted with a warning and have no effect.
 */
const ignoredKeys = [
  'connect',
  'proxy',
  'proxy_destination',
  'socket_path',
  'namespace',
  'partition',
  'locality',
] as const;

export interface ServiceDefinition extends OwnService {
  /** ACL token; must not be shown. */
  readonly token: string;
  /** The checks of the service in the order of the definition, with `check` before `checks`. */
  readonly checks: readonly CheckDefinition[];
}

/** Parses a service with its checks. Reports all problems at once. */
export function parseServiceDefinition(
  value: unknown,
  options: DecodeOptions = {},
): ParsedDefinition<ServiceDefinition> {
  const decoded = decode(serviceInput, value, options);
  const { raw } = decoded;
  const found: Finding = { errors: [...decoded.problems], warnings: [] };
  if (raw === undefined) return { ok: false, errors: found.errors };
  const refuse: Refuse = (key, message, consul) =>
    found.errors.push(problem(decoded.spelt([key].flat()), message, consul === undefined ? {} : { consul }));

  const name = raw.name ?? '';
  if (name === '' && !decoded.isFaulty(['name'])) refuse([], 'needs a name', 'Missing service name');
  const id = raw.id || name;
  if (isReservedServiceId(id)) refuse(raw.id ? 'id' : 'name', reservedIdText('service', id));
  if (isUnspecified(raw.address ?? '') || raw.address === '[::]') {
    refuse('address', 'must be an address that others can reach', 'Invalid service address');
  }
  const weights = { passing: raw.weights?.passing ?? 1, warning: raw.weights?.warning ?? 1 };
  if (weights.passing <= 0) {
    refuse(
      ['weights', 'passing'],
      'must be greater than 0',
      'Invalid Weights: Passing must be greater than 0',
    );
  }
  if (weights.warning < 0) {
    refuse(
      ['weights', 'warning'],
      'must not be negative',
      'Invalid Weights: Warning must be greater or equal than 0',
    );
  }
  const minPassing = minPassingOf(raw.min_passing, refuse);
  const ownPort = mainPort(raw, refuse);
  checkMeta(raw.meta ?? {}, refuse);
  for (const key of ignoredKeys) {
    if (raw[key] !== undefined) found.warnings.push(problem(decoded.spelt([key]), 'has no meaning here'));
  }
  if (raw.ports?.length) {
    const message = `has only its default port ${ownPort} in the catalog and in DNS, and no lookup finds a port by its name: define a service for each port`;
    found.warnings.push(problem(decoded.spelt(['ports']), message));
  }
  if (raw.weights?.critical !== undefined) {
    found.warnings.push(problem(decoded.spelt(['weights', 'critical']), 'has no meaning here'));
  }
  const dependsOn = dependenciesOf(raw.depends_on, refuse);
  const checks = buildChecks(raw, { id, name, dependsOn }, decoded, found);
  if (dependsOn.length > 0 && checks.length === 0 && found.errors.length === 0) {
    refuse('depends_on', 'has no effect: it applies to the checks inside this service, and there are none');
  }
  if (found.errors.length > 0) return { ok: false, errors: found.errors };
  return {
    ok: true,
    warnings: found.warnings,
    definition: {
      id,
      name,
      tags: raw.tags ?? [],
      address: raw.address ?? '',
      port: ownPort,
      meta: raw.meta ?? {},
      taggedAddresses: Object.fromEntries(
        Object.entries(raw.tagged_addresses ?? {}).map(([tag, { address = '', port = 0 }]) => [
          tag,
          { address, port },
        ]),
      ),
      weights,
      enableTagOverride: raw.enable_tag_override ?? false,
      kind: raw.kind ?? '',
      ...(minPassing !== undefined && { minPassing }),
      token: raw.token ?? '',
      checks,
    },
  };
}

function minPassingOf(value: ServiceInput['min_passing'], refuse: Refuse): OwnService['minPassing'] {
  if (value === undefined || /^([1-9]\d?|100)%$/.test(`${value}`)) return value;
  if (!/^[1-9]\d{0,5}$/.test(`${value}`)) refuse('min_passing', minPassingError);
  return Number(value);
}

function buildChecks(
  raw: ServiceInput,
  service: Omit<EnclosingService, 'position'>,
  decoded: Decoded<unknown>,
  found: Finding,
): CheckDefinition[] {
  const inputs: Array<{ input: z.output<typeof checkInput>; at: Path }> = [];
  if (raw.check !== undefined) inputs.push({ input: raw.check, at: ['check'] });
  for (const [index, input] of (raw.checks ?? []).entries()) inputs.push({ input, at: ['checks', index] });
  const meant = inputs.filter(({ input }) => !isEmptyCheck(input));

  const checks: CheckDefinition[] = [];
  meant.forEach(({ input, at }, index) => {
    const position = meant.length === 1 ? 0 : index + 1;
    const check = buildCheck(input, at, decoded, { ...service, position }, found);
    if (check === null) return;
    if (checks.some((other) => other.id === check.id)) {
      found.errors.push(
        problem(decoded.spelt(at), `has the id of another check of this service, "${check.id}"`),
      );
    }
    checks.push(check);
  });
  return checks;
}

function checkMeta(meta: Readonly<Record<string, string>>, refuse: Refuse): void {
  const bad = (key: string, value: string, reason: string) =>
    refuse(
      ['meta', key],
      reason,
      `Invalid Service Meta: Couldn't load metadata pair ('${key}', '${value}'): ${reason}`,
    );
  const pairs = Object.entries(meta);
  if (pairs.length > metaPairsMax) {
    const reason = `Node metadata cannot contain more than ${metaPairsMax} key/value pairs`;
    refuse('meta', reason, `Invalid Service Meta: ${reason}`);
  }
  for (const [key, value] of pairs) {
    if (key === '') bad(key, value, 'Key cannot be blank');
    else if (!/^[A-Za-z0-9_-]+$/.test(key)) bad(key, value, 'Key contains invalid characters');
    else if (key.length > metaKeyLengthMax)
      bad(key, value, `Key is too long (limit: ${metaKeyLengthMax} characters)`);
    else if (value.length > metaValueLengthMax) {
      bad(key, value, `Value is too long (limit: ${metaValueLengthMax} characters)`);
    }
  }
}
