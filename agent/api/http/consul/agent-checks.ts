/** `/v1/agent/check…`: the checks of this host, and the TTL checks that API clients update. */

import { ExpectedError } from '../../../../proto/errors.ts';
import { checkFields } from '../../../../proto/filter/catalog-fields.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { isRestrictedInApi, runsPrograms } from '../../../../proto/schema/check-type-table.ts';
import type { CheckDefinition } from '../../../../proto/schema/definitions.ts';
import { hideOwnSecrets } from '../../../../proto/secrets/redact.ts';
import { parseBody, parseDefinition } from '../body.ts';
import { error500 } from '../consul-errors.ts';
import { filter } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type Handler, type RouteContext } from '../route.ts';
import type { ApiCheckRun, ApiRepairAnswer } from './agent-checks-schemas.ts';
import { applyFilter } from './filter-fields.ts';
import { shapeLocalCheck, shapeRun } from './json-shapes.ts';
import {
  requireCheckUpdate,
  requireCheckWrite,
  requireOwnerWrite,
  requireReplacedChecks,
  withAliasToken,
} from './local-access.ts';
import type { ApiLocalCheck } from './row-schemas.ts';

type Status = 'passing' | 'warning' | 'critical';

const schemas = lazyImport(() => import('./agent-checks-schemas.ts'));

const ownerRights =
  'the token needs `service:write` for the service to which the check belongs, or `node:write` for this node if the check belongs to no service.';
const updateRights =
  'the token needs `check:write` for the id of the check. Alternatively, it needs `service:write` for the service to which the check belongs, or `node:write` for this node if the check belongs to no service.';

export const agentCheckRoutes = defineRoutes(schemas, {
  'GET /v1/agent/checks': {
    summary: 'Returns the checks of this host, as a map from the id of each check to the check.',
    access: { filtered: ['node:read', 'service:read'] },
    rights:
      'the response contains the checks of a service only if the token has `service:read` for that service, and the checks of the node only if it has `node:read` for this node.',
    query: filter,
    answer: 'checksById',
    handler: list,
  },
  'PUT /v1/agent/check/register': {
    summary:
      'Registers a check on this host. The new check replaces an existing check with the same id. But if the existing check belongs to another service and does not come from `rollcall apply`, the request fails with status 400.',
    access: { inHandler: ['node:write', 'service:write'] },
    rights: `${ownerRights} The same rule applies to the check that is replaced. Replacing a check that comes from \`rollcall apply\` always needs \`node:write\`.`,
    body: 'checkInput',
    handler: persisted(register),
  },
  'PUT /v1/agent/check/deregister/{check_id}': {
    summary: 'Deregisters a check.',
    access: { inHandler: ['node:write', 'service:write'] },
    rights: ownerRights,
    handler: persisted(deregister),
  },
  'PUT /v1/agent/check/run/{check_id}': {
    summary: 'Runs a check of this host at once, and returns the result.',
    access: { inHandler: ['node:write', 'service:write', 'check:write', 'operator:write'] },
    rights: `${updateRights} With \`operator:write\`, or \`node:write\` for this node, it may run every check.`,
    answer: 'checkRun',
    handler: persisted(run),
  },
  'PUT /v1/agent/check/repair/{check_id}': {
    summary:
      'Used by `rollcall repair`. Waits up to 30 seconds until a repair should be attempted. After an attempt, takes its outcome and waits for the check.',
    access: { inHandler: ['agent:write', 'node:write', 'service:write', 'check:write'] },
    rights: `${updateRights} \`agent:write\` for this node allows every check.`,
    body: 'repairStep',
    answer: 'repairAnswer',
    handler: repair,
  },
  'PUT /v1/agent/check/pass/{check_id}': ttlRoute('passing'),
  'PUT /v1/agent/check/warn/{check_id}': ttlRoute('warning'),
  'PUT /v1/agent/check/fail/{check_id}': ttlRoute('critical'),
  'PUT /v1/agent/check/update/{check_id}': {
    summary: 'Sets the status of a TTL check.',
    access: { inHandler: ['node:write', 'service:write', 'check:write'] },
    rights: updateRights,
    body: 'ttlUpdate',
    handler: persisted(update),
  },
});

/**
 * Wraps a handler so that it responds only after its change is on disk. Otherwise a crash could undo a change
 * that the client believes is done.
 */
export function persisted<Body>(handler: Handler<Body>): Handler<Body> {
  return async (request, context) => {
    const response = await handler(request, context);
    await context.saved();
    return response;
  };
}

async function list(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<Record<string, ApiLocalCheck>>> {
  const { facts, local, clock } = context;
  const { access } = request;
  const canRead = ({ serviceName }: { readonly serviceName: string }) =>
    serviceName === '' ? access.allows('node:read', facts.node) : access.allows('service:read', serviceName);
  const pending = context.config().pendingStatus;
  const checks = local
    .checks()
    .filter(canRead)
    .map((check) => shapeLocalCheck(check, facts.node, pending));
  const selected = await applyFilter(request, clock, checks, checkFields);
  return json(Object.fromEntries(selected.map((check) => [check.CheckID, check])));
}

async function register(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  const definition = parseDefinition(request, (await schemas()).parseCheckDefinition);
  rejectRestricted([definition], context);
  const { serviceId } = definition;
  if (serviceId !== '' && !context.local.services().some(({ id }) => id === serviceId)) {
    throw error500(`ServiceID ${JSON.stringify(serviceId)} does not exist`, 'NOT_FOUND');
  }
  requireOwnerWrite(request.access, context, serviceId);
  requireReplacedChecks(request.access, context, [definition]);
  const hasNodeWrite = request.access.allows('node:write', context.facts.node);
  context.local.registerCheck(withAliasToken(request, definition), { hasNodeWrite });
  return empty();
}

/**
 * Throws if a definition runs a program or reads containers, and `enable_script_checks` is off. Such checks
 * let every API client run programs on this host or use its Unix sockets, so the operator must allow them
 * explicitly.
 */
export function rejectRestricted(definitions: readonly CheckDefinition[], context: RouteContext): void {
  const type = definitions.map(({ spec }) => spec.type).find(isRestrictedInApi);
  if (type === undefined || context.config().enableScriptChecks) return;
  const subject = runsPrograms(type) ? 'Scripts' : `${type.charAt(0).toUpperCase()}${type.slice(1)} checks`;
  throw error500(
    `${subject} are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true`,
  );
}

/**
 * Deregisters a check. Also succeeds for an unknown check, because clients that clean up may deregister
 * twice.
 */
function deregister(request: ApiRequest, context: RouteContext): ApiResponse {
  const id = request.required('CheckID missing', 500);
  requireCheckWrite(request, context, id);
  context.local.deregisterCheck(id);
  return empty();
}

/** Runs the check now. Consul has no such endpoint. */
async function run(request: ApiRequest, context: RouteContext): Promise<ApiResponse<ApiCheckRun>> {
  const id = request.required('CheckID missing', 500);
  if (!request.access.allows('operator:write') && !request.access.allows('node:write', context.facts.node))
    requireCheckUpdate(request, context, id);
  const result = await context.local.running.runCheck(id);
  if (result === 'unknown') throw unknownCheck(id);
  if (result === 'not run') {
    const message = `Check ${JSON.stringify(id)} cannot be run: it is a TTL or alias check, or was removed`;
    throw new ExpectedError('BAD_REQUEST', message);
  }
  return json(shapeRun(id, result, context.config().pendingStatus));
}

async function repair(request: ApiRequest, context: RouteContext): Promise<ApiResponse<ApiRepairAnswer>> {
  const { facts, local, repairs } = context;
  const id = request.required('CheckID missing', 500);
  // The token that root has on every enrolled host needs no server.
  if (!request.access.allows('agent:write', facts.node)) requireCheckUpdate(request, context, id);
  const step = await parseBody(request, (await schemas()).repairStep);
  const { attempts: attemptsMax, windowMs, timeoutMs, outcome, isOverdue, attempt } = step;
  const answer = { Run: false, Attempt: 0, Kill: false, Detail: '' };
  if (outcome !== '' || isOverdue) {
    const output = context.config().discardCheckOutput ? '' : hideOwnSecrets(step.output);
    const { detail, works } = await repairs.end(id, { attempt, outcome: isOverdue ? null : outcome, output });
    Object.assign(answer, { Kill: isOverdue && !works, Detail: detail });
  } else {
    requireRepairable(request, context, id);
    const limits = { attemptsMax, windowMs, timeoutMs };
    const begun = step.isTrial
      ? undefined
      : await repairs.begin(
          id,
          limits,
          { names: step.serviceNames, state: step.serviceState },
          request.signal,
        );
    if (begun)
      Object.assign(answer, {
        Run: begun.attempt !== undefined,
        Attempt: begun.attempt ?? 0,
        Detail: begun.detail,
      });
  }
  const { definition, output = '' } = local.runner.view(id) ?? {};
  return json({
    ...answer,
    Overdue: repairs.overdueAttemptOf(id),
    Node: facts.node,
    Service: definition?.serviceId ?? '',
    Output: output,
  });
}

function requireRepairable(request: ApiRequest, { facts, local }: RouteContext, id: string): void {
  const definition = local.runner.view(id)?.definition;
  if (definition?.itemOf !== undefined)
    throw new ExpectedError(
      'BAD_REQUEST',
      `"${id}" was found by the check "${definition.itemOf}", and may be forgotten when it works: give it a check of its own`,
    );
  if (definition !== undefined) return;
  const ids = local.runner
    .views()
    .flatMap((view) => (view.definition.itemOf === undefined ? view.definition.id : []))
    .sort();
  const isListed = request.access.allows('agent:write', facts.node) && ids.length > 0 && ids.length <= 50;
  const sentences = [
    `This host has no check ${JSON.stringify(id)}.`,
    isListed ? `Its checks are: ${ids.join(', ')}.` : '`rollcall checks --local` lists the ids.',
    'For the unit rollcall-repair@NAME, set Environment=CHECK=ID with `systemctl edit`.',
    'Targets cannot be repaired: give the service a check in the files of its host.',
  ];
  throw new ExpectedError('NOT_FOUND', sentences.join(' '));
}

function ttlRoute(status: Status) {
  const handler: Handler = (request, context) => updateTtl(request, context, status, request.get('note'));
  return {
    summary: `Sets a TTL check to ${status}.`,
    access: { inHandler: ['node:write', 'service:write', 'check:write'] },
    rights: updateRights,
    query: { note: 'Output of the check.' },
    handler: persisted(handler),
  } as const;
}

async function update(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  const { status, output } = await parseBody(request, (await schemas()).ttlUpdate);
  if (!isStatus(status)) throw new ExpectedError('BAD_REQUEST', `Invalid check status: '${status}'`);
  return updateTtl(request, context, status || 'passing', output);
}

function isStatus(status: string): status is Status | '' {
  return ['', 'passing', 'warning', 'critical'].includes(status);
}

function updateTtl(request: ApiRequest, context: RouteContext, status: Status, output: string): ApiResponse {
  const id = request.required('CheckID missing', 500);
  requireCheckUpdate(request, context, id);
  const result = context.local.running.updateTtl(id, status, hideOwnSecrets(output));
  if (result === 'unknown') throw unknownCheck(id);
  if (result === 'updated') return empty();
  throw error500(`CheckID ${JSON.stringify(id)} does not have associated TTL`);
}

function unknownCheck(id: string): ExpectedError {
  const advice = 'Ensure that the check ID is passed, not the check name.';
  return new ExpectedError('NOT_FOUND', `Unknown check ID ${JSON.stringify(id)}. ${advice}`);
}
