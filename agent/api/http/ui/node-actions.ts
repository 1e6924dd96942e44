/**
 * `/v1/health/run/NODE` and `/v1/health/maintenance/NODE`: run a check or set maintenance mode on any node
 * that has an agent. The endpoints in `/v1/agent/…` do the same for the local node only.
 * This file also has the routes for `rollcall maint -- COMMAND`.
 */

import { isOnCallFor, requireRemoteMaintenance, silencePermissions } from '../../../../proto/acl/on-call.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { cutToLength } from '../../../../proto/schema/limits.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { commandStates } from '../../../local/maint-commands.ts';
import { runCheck, setMaintenance } from '../../../local/operator-actions.ts';
import { requireServiceWrite } from '../consul/local-access.ts';
import { parseTimeLimit } from '../consul/maintenance-limit.ts';
import { maintenanceQuery } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ApiMaintenance, ApiTurn, NodeCheckRun, WorkStatus } from './node-actions-schemas.ts';

export const nodeActionRoutes = defineRoutes(() => import('./node-actions-schemas.ts'), {
  'PUT /v1/health/run/{node}': {
    summary: 'Runs a check at once, on any node of the cluster.',
    access: 'operator:write',
    query: { check: 'Id of the check.' },
    answer: 'remoteRun',
    handler: run,
  },
  'PUT /v1/health/maintenance/{node}': {
    summary: 'Starts or ends maintenance mode for any node of the cluster, or for one of its services.',
    access: { inHandler: [...silencePermissions, 'node:write'] },
    query: {
      ...maintenanceQuery,
      service: 'Id of the service that enters or leaves maintenance mode. Without it, the whole node does.',
    },
    handler: maintenance,
  },
  'GET /v1/health/maintenance/{node}': {
    summary: 'Lists what is in maintenance mode on a node, and until when. The node may be shut down.',
    access: { inHandler: ['node:read'] },
    answer: 'maintenanceRow[]',
    handler: listMaintenance,
  },
  'GET /v1/health/turns': {
    summary: 'Lists the hosts that have their turn for maintenance, and those that wait for one.',
    access: { filtered: ['node:read'] },
    answer: 'turnRow[]',
    handler: listTurns,
  },
  'PUT /v1/agent/work/{id}': {
    summary:
      'Used by `rollcall maint -- COMMAND`. The request reports the state of the command, and the response has the state of its maintenance. The caller chooses a number as the id, and sends all parameters with every request.',
    access: { inHandler: ['node:write', 'service:write', 'oncall:write'] },
    query: {
      command: '`waiting`, `running`, `finished` or `cancelled`. Repeat `waiting` at least every 10 s.',
      for: 'The time limit of the maintenance, such as `30m`.',
      reason: 'The reason of the maintenance.',
      service: 'Id of a service, which may be repeated. Without it, the whole host enters maintenance mode.',
      turn: 'With `true`, the host first waits for its turn.',
      'one-per': 'A key of `node_meta`. The hosts with the same value take turns too.',
    },
    answer: 'workStatus',
    handler: reportWork,
  },
});

/** Timeout of the call to the other agent. It must allow for a check that runs for a minute. */
const timeoutMs = 65_000;

/** Runs the check `?check=ID` on the node, and returns its result. */
async function run(request: ApiRequest, context: RouteContext): Promise<ApiResponse<NodeCheckRun>> {
  const node = request.required('Missing node name');
  const check = request.get('check');
  if (check === '')
    throw new ExpectedError('BAD_REQUEST', 'Missing check: it is the id of a check of the node');
  const { facts, local, rpc } = context;
  const answer =
    node === facts.node
      ? await runCheck(local, check)
      : await rpc.call('agent.run', { node, check }, { timeoutMs });
  return json({
    Node: node,
    CheckID: check,
    From: answer.from,
    RollcallStatus: answer.to,
    Output: answer.output,
    DurationMs: Math.round(answer.durationMs),
  });
}

/**
 * Turns maintenance mode on or off for the node or one of its services. The parameters are
 * `?enable=true|false[&service=ID][&reason=TEXT][&for=DURATION]`.
 */
async function maintenance(request: ApiRequest, { facts, local, rpc }: RouteContext): Promise<ApiResponse> {
  const node = request.required('Missing node name');
  if (node !== facts.node || !request.access.allows('node:write', node))
    requireRemoteMaintenance(request.access, node);
  // An empty value is refused, so that an unset variable in a script does not stop the notifications of a
  // node.
  if (request.get('enable') === '') throw new ExpectedError('BAD_REQUEST', 'Missing value for enable');
  const enable = request.flag('enable');
  const durationMs = parseTimeLimit(request, enable);
  const wanted = {
    service: request.get('service'),
    enable,
    ...(durationMs !== undefined && { durationMs }),
    reason: request.get('reason'),
  };
  if (node === facts.node) await setMaintenance(local, { ...wanted, accessorId: request.access.accessorId });
  else await rpc.call('agent.maintenance', { node, ...wanted }, { timeoutMs });
  return empty();
}

async function listMaintenance(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<ApiMaintenance[]>> {
  const node = request.required('Missing node name');
  request.access.require('node:read', node);
  const { rows } = await rpc.call('maintenance.list', { node });
  return json(
    rows.map(({ service, reason, untilWallMs, isPlanned }) => ({
      Node: node,
      Service: service,
      Reason: reason,
      Until: isoTime(untilWallMs),
      ...(isPlanned && { Planned: true }),
    })),
  );
}

async function listTurns(_: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<ApiTurn[]>> {
  const { rows } = await rpc.call('maintenance.turns', {});
  return json(
    rows.map((row) => ({ Node: row.node, Until: isoTime(row.untilWallMs), WaitsFor: row.waitsFor })),
  );
}

async function reportWork(request: ApiRequest, context: RouteContext): Promise<ApiResponse<WorkStatus>> {
  const { local, facts } = context;
  const { access, query, param } = request;
  const named = [...new Set(query.getAll('service'))];
  // The rights must cover the stored work, whatever the request names. Its service may be gone by now.
  const stored = context.works.find(Number(param));
  if (!isOnCallFor(access, facts.node) && !access.allows('node:write', facts.node)) {
    const isKnown = (id: string) => local.services().some((service) => service.id === id);
    const isOfOther = stored !== undefined && stored.accessorId !== access.accessorId;
    if (named.length === 0 || (isOfOther && !stored.services.every(isKnown)))
      access.require('node:write', facts.node);
    for (const id of stored?.services ?? named) requireServiceWrite(request, context, id);
  }
  const command = commandStates.find((each) => each === request.get('command'));
  const durationMs = parseTimeLimit(request, true);
  if (!/^\d{1,15}$/.test(param) || command === undefined || durationMs === undefined)
    throw new ExpectedError('BAD_REQUEST', 'The id must be a number, and "command" and "for" are required');
  const onePer = request.get('one-per');
  if (command === 'waiting') {
    const unknown = named.find((id) => !local.services().some((service) => service.id === id));
    if (unknown !== undefined)
      throw new ExpectedError('NOT_FOUND', `there is no service "${unknown}" on this node`);
    if (onePer !== '' && !Object.hasOwn(context.config().nodeMeta, onePer))
      throw new ExpectedError('BAD_REQUEST', `the node_meta of this host has no key "${onePer}"`);
  }
  const work = context.works.report(
    {
      id: Number(param),
      services: named.length === 0 ? [''] : named,
      reason: cutToLength(request.get('reason')),
      durationMs,
      turn: request.flag('turn') ? { onePer } : undefined,
      accessorId: access.accessorId,
    },
    command,
  );
  await context.saved();
  return json({ Phase: work.phase, Detail: work.detail, Remarks: work.remarks, Stored: work.isStored });
}
