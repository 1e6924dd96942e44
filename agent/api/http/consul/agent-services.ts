/** `/v1/agent/service…`: the services of this host. */

import { createHash } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { isOnCallFor } from '../../../../proto/acl/on-call.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { serviceFields } from '../../../../proto/filter/catalog-fields.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import type { OwnService } from '../../../../proto/schema/catalog.ts';
import type { ServiceDefinition } from '../../../../proto/schema/definitions.ts';
import { parseDefinition } from '../body.ts';
import { filter, maintenanceQuery } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { parseEnable } from './agent.ts';
import { persisted, rejectRestricted } from './agent-checks.ts';
import type { HashedService } from './agent-services-schemas.ts';
import { applyFilter } from './filter-fields.ts';
import { shapeLocalService } from './json-shapes.ts';
import { requireReplacedChecks, requireServiceWrite, withAliasToken } from './local-access.ts';
import { parseTimeLimit } from './maintenance-limit.ts';
import type { ApiLocalService } from './row-schemas.ts';

/** Interval at which a blocking query looks for a change of its service. */
const pollMs = 250;

const schemas = lazyImport(() => import('./agent-services-schemas.ts'));

export const agentServiceRoutes = defineRoutes(schemas, {
  'GET /v1/agent/services': {
    summary: 'Returns the services of this host, as a map from the id of each service to the service.',
    access: { filtered: ['service:read'] },
    query: filter,
    answer: 'servicesById',
    handler: list,
  },
  'PUT /v1/agent/service/register': {
    summary: 'Registers a service on this host.',
    access: { inHandler: ['service:write'] },
    query: {
      'replace-existing-checks': 'Remove the checks of the service that are not in the request body.',
    },
    body: 'serviceInput',
    handler: persisted(register),
  },
  'PUT /v1/agent/service/deregister/{service_id}': {
    summary: 'Deregisters a service and its checks.',
    access: { inHandler: ['service:write'] },
    handler: persisted(deregister),
  },
  'PUT /v1/agent/service/maintenance/{service_id}': {
    summary: 'Starts or ends maintenance mode for a service of this host.',
    access: { inHandler: ['service:write', 'oncall:write'] },
    query: maintenanceQuery,
    handler: persisted(maintenance),
  },
  'GET /v1/agent/service/{service_id}': {
    summary: 'Returns one service of this host.',
    access: { inHandler: ['service:read'] },
    query: {
      hash: 'The `ContentHash` of your last response. The request then waits until the service has changed.',
      wait: 'Maximum time to wait.',
    },
    answer: 'hashedService',
    handler: show,
  },
});

async function list(
  request: ApiRequest,
  { clock, facts, local }: RouteContext,
): Promise<ApiResponse<Record<string, ApiLocalService>>> {
  const readable = local.services().filter(({ name }) => request.access.allows('service:read', name));
  const services = readable.map((service) => shapeLocalService(service, facts.datacenter));
  const selected = await applyFilter(request, clock, services, serviceFields);
  return json(Object.fromEntries(selected.map((service) => [service.ID, service])));
}

async function register(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  const definition = parseDefinition(request, (await schemas()).parseServiceDefinition);
  request.access.require('service:write', definition.name);
  // Registering with the id of an existing service replaces that service, so the token also needs write
  // access to the replaced service.
  const replaced = context.local.services().find(({ id }) => id === definition.id);
  if (replaced !== undefined) request.access.require('service:write', replaced.name);
  requireReplacedChecks(request.access, context, definition.checks);
  rejectRestricted(definition.checks, context);
  const replaceChecks = request.has('replace-existing-checks');
  const checks = definition.checks.map((check) => withAliasToken(request, check));
  const hasNodeWrite = request.access.allows('node:write', context.facts.node);
  context.local.registerService(withTaggedAddresses({ ...definition, checks }), {
    replaceChecks,
    hasNodeWrite,
  });
  return empty();
}

/** Adds a service's IPv4 address as the tagged addresses `lan_ipv4` and `wan_ipv4`, as Consul does. */
function withTaggedAddresses(definition: ServiceDefinition): ServiceDefinition {
  const { address, port, taggedAddresses } = definition;
  if (!isIPv4(address)) return definition;
  const own = { address, port };
  return { ...definition, taggedAddresses: { lan_ipv4: own, wan_ipv4: own, ...taggedAddresses } };
}

/**
 * Deregisters a service. Also succeeds for an unknown service, because clients that clean up may deregister
 * twice.
 */
function deregister(request: ApiRequest, context: RouteContext): ApiResponse {
  const id = request.required('ServiceID missing', 500);
  requireServiceWrite(request, context, id);
  context.local.deregisterService(id);
  return empty();
}

function maintenance(request: ApiRequest, context: RouteContext): ApiResponse {
  const { local } = context;
  const id = request.required('Missing service ID');
  const enable = parseEnable(request);
  if (!isOnCallFor(request.access, context.facts.node)) requireServiceWrite(request, context, id);
  if (!local.services().some((service) => service.id === id)) {
    throw new ExpectedError('NOT_FOUND', `No service registered with ID ${JSON.stringify(id)}`);
  }
  local.setMaintenance(
    id,
    enable,
    request.get('reason'),
    parseTimeLimit(request, enable),
    request.access.accessorId,
  );
  return empty();
}

/**
 * Returns one local service. With `?hash=`, the request blocks until the service's `ContentHash` differs from
 * that value.
 */
async function show(
  request: ApiRequest,
  { clock, facts, local }: RouteContext,
): Promise<ApiResponse<HashedService>> {
  const id = request.required('Missing service ID');
  const knownHash = request.get('hash');
  const endMs = clock.nowMs() + (knownHash === '' ? 0 : request.waitMs());
  for (;;) {
    const service = local.services().find((own) => own.id === id);
    if (service === undefined) throw new ExpectedError('NOT_FOUND', `unknown service ID: ${id}`);
    request.access.require('service:read', service.name);
    const hash = contentHash(service);
    const leftMs = endMs - clock.nowMs();
    if (hash !== knownHash || leftMs <= 0 || request.signal.aborted) {
      const body = { ...shapeLocalService(service, facts.datacenter), ContentHash: hash };
      return json(body, { 'X-Consul-ContentHash': hash });
    }
    await new Promise<void>((resolve) => clock.after(Math.min(leftMs, pollMs), resolve));
    await request.renewAccess();
  }
}

/** Computes the `ContentHash` of a service: 16 hexadecimal digits, as in Consul. */
function contentHash(service: OwnService): string {
  return createHash('sha256').update(JSON.stringify(service)).digest('hex').slice(0, 16);
}
