/** `/v1/agent/health/service/…`: the health of a service on this host, for load balancers. */

import { isMaintenanceId } from '../../../../proto/schema/built-in-checks.ts';
import type { OwnService } from '../../../../proto/schema/catalog.ts';
import { discoveryStatus, type PendingStatus } from '../../../../proto/schema/consul-status.ts';
import type { LocalCheck } from '../../../local/types.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { shapeLocalCheck, shapeLocalService } from './json-shapes.ts';
import type { LocalHealth } from './row-schemas.ts';

/**
 * The HTTP status for each aggregated status, from worst to best. A service has the worst status of any of
 * its checks.
 */
const httpStatuses = { maintenance: 503, critical: 503, warning: 429, passing: 200 } as const;
type AggregatedStatus = keyof typeof httpStatuses;

const formatQuery = { format: 'With `text`, the response is only the status, as plain text.' };

export const agentHealthRoutes = defineRoutes(() => import('./row-schemas.ts'), {
  'GET /v1/agent/health/service/id/{service_id}': {
    summary:
      'Returns the health of the service with this id on this host. The HTTP status is 200 for passing, 429 for warning and 503 for critical, and 404 if there is no such service.',
    access: { inHandler: ['service:read'] },
    query: formatQuery,
    answer: 'localHealth',
    handler: byId,
  },
  'GET /v1/agent/health/service/name/{service}': {
    summary:
      'Returns the health of all instances of a service on this host. The worst instance decides the HTTP status: 200 for passing, 429 for warning and 503 for critical. The status is 404 if there is no instance.',
    access: { inHandler: ['service:read'] },
    query: formatQuery,
    answer: 'localHealth[]',
    handler: byName,
  },
});

function byId(request: ApiRequest, context: RouteContext): ApiResponse<LocalHealth> {
  const id = request.required('Bad request: Missing serviceID', 500);
  const service = context.local.services().find((own) => own.id === id);
  request.access.require('service:read', service?.name ?? id);
  if (service === undefined) {
    const body = { AggregatedStatus: 'critical', Service: null, Checks: null } as const;
    return respond(request, 404, `ServiceId ${id} not found`, body);
  }
  const health = healthOf(service, context);
  return respond(request, httpStatuses[health.AggregatedStatus], health.AggregatedStatus, health);
}

function byName(request: ApiRequest, context: RouteContext): ApiResponse<LocalHealth[]> {
  const name = request.required('Bad request: Missing service Name', 500);
  request.access.require('service:read', name);
  const services = context.local.services().filter((own) => own.name === name);
  if (services.length === 0) return respond(request, 404, `ServiceName ${name} Not Found`, []);
  const health = services.map((service) => healthOf(service, context));
  const worst = worstOf(health.map(({ AggregatedStatus }) => AggregatedStatus));
  return respond(request, httpStatuses[worst], worst, health);
}

function respond<Body>(request: ApiRequest, status: number, reason: string, body: Body): ApiResponse<Body> {
  // The reason may contain a name from the path, with characters that a header cannot have.
  const headers = { 'X-Consul-Reason': reason.replace(/[^ -~]+/g, encodeURIComponent) };
  const isText = request.get('format') === 'text' || request.header('accept').startsWith('text/plain');
  if (!isText) return json(body, headers, status);
  return text(status, status === 404 ? JSON.stringify(reason) : reason, headers);
}

/** Computes the health of a service from its own checks and the node's checks. */
function healthOf(service: OwnService, context: RouteContext) {
  const { facts, local } = context;
  const pending = context.config().pendingStatus;
  const checks = local.checks().filter(({ serviceId }) => serviceId === '' || serviceId === service.id);
  return {
    AggregatedStatus: worstOf(checks.map((check) => statusOf(check, pending))),
    Service: shapeLocalService(service, facts.datacenter),
    Checks: checks.map((check) => shapeLocalCheck(check, facts.node, pending)),
  };
}

function statusOf(check: LocalCheck, pending: PendingStatus): AggregatedStatus {
  if (isMaintenanceId(check.id)) return 'maintenance';
  const shown = discoveryStatus(check, pending);
  return shown === 'passing' || shown === 'warning' ? shown : 'critical';
}

function worstOf(statuses: readonly AggregatedStatus[]): AggregatedStatus {
  const fromWorst = Object.keys(httpStatuses) as AggregatedStatus[];
  return fromWorst.find((status) => statuses.includes(status)) ?? 'passing';
}
