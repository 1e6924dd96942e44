/** Schemas of the routes in `catalog-register.ts`. Converts their bodies to commands for the Raft log. */

import * as z from 'zod';
import { ExpectedError } from '../../../../proto/errors.ts';
import { type CatalogDefinition, catalogDefinition } from '../../../../proto/schema/check-definition.ts';
import type { CatalogCommand } from '../../../../proto/schema/command.ts';
import { mainPort, servicePorts } from '../../../../proto/schema/definitions/service-ports.ts';
import { parseUntrusted } from '../../../../proto/schema/parse-untrusted.ts';
import { hideOwnSecrets } from '../../../../proto/secrets/redact.ts';
import { durationFromNanoseconds, formatDuration } from '../../../../proto/time/duration.ts';
import { parseJsonBody } from '../body.ts';
import { error500 } from '../consul-errors.ts';
import { decodeBody, ofGoClient } from '../decode-body.ts';
import type { ApiRequest } from '../request.ts';
import type { RouteContext } from '../route.ts';
import { checkDatacenter } from './foreign-data.ts';

type Register = Extract<CatalogCommand, { kind: 'catalog.register' }>;

const text = z.string().optional();
const texts = z.record(z.string(), z.string()).optional();
const anything = z.unknown().optional();
const number = z.int().optional();

/** Keys that are accepted but ignored, because clients send back whole objects that they have read. */
const ignoredKeys = {
  create_index: anything,
  modify_index: anything,
  namespace: anything,
  partition: anything,
  peer_name: anything,
  locality: anything,
};

const serviceInput = z.strictObject({
  id: text,
  service: text,
  tags: z.array(z.string()).optional(),
  address: text,
  tagged_addresses: z.record(z.string(), z.strictObject({ address: text, port: number })).optional(),
  meta: texts,
  port: number,
  ports: servicePorts,
  socket_path: anything,
  datacenter: anything,
  content_hash: anything,
  weights: z.strictObject({ passing: number, warning: number }).optional(),
  enable_tag_override: z.boolean().optional(),
  kind: text,
  proxy: anything,
  connect: anything,
  ...ignoredKeys,
});

const checkInput = z.strictObject({
  node: text,
  id: text,
  name: text,
  status: text,
  notes: text,
  output: text,
  service_id: text,
  service_name: text,
  service_tags: z.array(z.string()).optional(),
  type: text,
  definition: z.record(z.string(), z.unknown()).optional(),
  exposed_port: anything,
  ...ignoredKeys,
});

export const registerInput = z.strictObject({
  datacenter: text,
  id: text,
  node: text,
  address: text,
  tagged_addresses: texts,
  node_meta: texts,
  skip_node_update: z.boolean().optional(),
  service: serviceInput.optional(),
  check: checkInput.optional(),
  checks: z.array(checkInput).optional(),
  ...ignoredKeys,
});

const compiledRegisterInput = z.compile(registerInput);

export const deregisterInput = z.strictObject({
  node: text,
  datacenter: text,
  address: text,
  service_id: text,
  check_id: text,
  namespace: anything,
  partition: anything,
});

export function parseRegister(request: ApiRequest, context: RouteContext): Register {
  const input = decodeBody(compiledRegisterInput, parseJsonBody(request), ofGoClient);
  const node = required(input.node, 'Must provide node');
  const skipUpdate = input.skip_node_update ?? false;
  if (!skipUpdate) required(input.address, 'Must provide address if SkipNodeUpdate is not set');
  checkDatacenter(input.datacenter ?? '', context.facts.datacenter);
  const { check, checks = [] } = input;
  return {
    kind: 'catalog.register',
    node: {
      name: node,
      id: input.id ?? '',
      address: input.address ?? '',
      datacenter: context.facts.datacenter,
      taggedAddresses: input.tagged_addresses ?? null,
      meta: input.node_meta ?? null,
      skipUpdate,
    },
    service: input.service === undefined ? null : serviceOf(input.service),
    checks: (check === undefined ? checks : [check, ...checks]).map((each) => checkOf(each, node)),
  };
}

export function parseDeregister(request: ApiRequest, context: RouteContext): CatalogCommand {
  const input = decodeBody(deregisterInput, parseJsonBody(request), ofGoClient);
  checkDatacenter(input.datacenter ?? '', context.facts.datacenter);
  return {
    kind: 'catalog.deregister',
    node: required(input.node, 'Must provide node'),
    serviceId: input.service_id ?? '',
    checkId: input.check_id ?? '',
  };
}

function required(value: string | undefined, message: string): string {
  if (value !== undefined && value !== '') return value;
  throw error500(message);
}

function serviceOf(input: z.output<typeof serviceInput>): NonNullable<Register['service']> {
  const name = required(input.service, 'Must provide service name with ID');
  return {
    id: input.id || name,
    name,
    tags: input.tags ?? [],
    address: input.address ?? '',
    port: mainPort(input, (_key, message, consul = message) => {
      throw new ExpectedError('BAD_REQUEST', consul);
    }),
    meta: input.meta ?? {},
    taggedAddresses: input.tagged_addresses === undefined ? {} : addressesOf(input.tagged_addresses),
    weights: weightsOf(input.weights),
    enableTagOverride: input.enable_tag_override ?? false,
    kind: input.kind ?? '',
  };
}

function addressesOf(given: NonNullable<z.output<typeof serviceInput>['tagged_addresses']>) {
  return Object.fromEntries(
    Object.entries(given).map(([tag, { address = '', port = 0 }]) => [tag, { address, port }]),
  );
}

/**
 * Returns the weights of a service. As in Consul, `Passing: 0` selects the default weights, because current
 * clients send both keys even when they are not set.
 */
function weightsOf({ passing = 0, warning = 0 }: z.output<typeof serviceInput>['weights'] = {}) {
  return passing === 0 ? { passing: 1, warning: 1 } : { passing, warning };
}

function checkOf(input: z.output<typeof checkInput>, node: string): Register['checks'][number] {
  const definition = input.definition === undefined ? {} : definitionOf(input.definition);
  const name = input.name ?? '';
  return {
    node,
    id: required(input.id || name, 'Must provide a check id or name'),
    name: name || input.id!,
    notes: input.notes ?? '',
    status: input.status || 'critical',
    output: hideOwnSecrets(input.output ?? ''),
    serviceId: input.service_id ?? '',
    serviceName: input.service_name ?? '',
    serviceTags: input.service_tags ?? [],
    type: input.type || checkTypeOf(definition),
    definition,
  };
}

/**
 * The keys of a check definition that hold durations. They are stored as strings, even if they arrive as
 * nanoseconds.
 */
const durationKeys = ['Interval', 'Timeout', 'TTL', 'DeregisterCriticalServiceAfter'];

/** Maps each lower-case key of a check definition to its canonical spelling. */
const spelling = new Map([
  ...Object.keys(catalogDefinition.shape).map((key) => [key.toLowerCase(), key] as const),
  ...durationKeys.map((key) => [`${key}Duration`.toLowerCase(), key] as const),
]);

/**
 * Validates the `Definition` of a check. Unknown keys are ignored, as in Consul. Throws BAD_REQUEST with the
 * field's name if a value has the wrong type or size.
 */
function definitionOf(given: Readonly<Record<string, unknown>>): CatalogDefinition {
  const entries = Object.entries(given).flatMap(([givenKey, givenValue]) => {
    const key = spelling.get(givenKey.replaceAll('_', '').toLowerCase());
    const value = key !== undefined && durationKeys.includes(key) ? durationText(givenValue) : givenValue;
    return key === undefined || value === null || value === '' || value === '0s' ? [] : [[key, value]];
  });
  const { data, error } = parseUntrusted(catalogDefinition, Object.fromEntries(entries));
  if (error === undefined) return data;
  const { path, message } = error.issues[0]!;
  throw new ExpectedError('BAD_REQUEST', `Request decode failed: Definition.${path.join('.')}: ${message}`);
}

function durationText(value: unknown): unknown {
  return typeof value === 'number' ? formatDuration(durationFromNanoseconds(value)) : value;
}

function checkTypeOf(definition: CatalogDefinition): string {
  if (definition.HTTP !== undefined) return 'http';
  return definition.TCP === undefined ? '' : 'tcp';
}
