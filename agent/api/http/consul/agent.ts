/** `/v1/agent/…`: the agent itself and its membership in the cluster. */

import { isOnCallFor } from '../../../../proto/acl/on-call.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced, startRead } from '../../../../proto/runtime/slices/scheduler.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { consulVersion } from '../../../../proto/version.ts';
import { changedFiles } from '../../../config/reload/changed-files.ts';
import { serverAddressFromTags } from '../../../gossip/runtime/member-tags.ts';
import { error500, multiError } from '../consul-errors.ts';
import { filter, maintenanceQuery } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { requireGossip } from '../require-gossip.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { persisted } from './agent-checks.ts';
import { agentInfo, agentSelf } from './agent-self.ts';
import { applyFilter, memberFields } from './filter-fields.ts';
import { hostInfo } from './host-info.ts';
import { shapeMember } from './json-shapes.ts';
import { parseTimeLimit } from './maintenance-limit.ts';
import type { ApiMember } from './row-schemas.ts';

export const agentRoutes = defineRoutes(() => import('./agent-schemas.ts'), {
  'GET /v1/agent/self': {
    summary: 'Returns the configuration and the statistics of this agent. Secrets are left out.',
    access: 'agent:read',
    answer: 'agentSelf',
    handler: async (_request, context) => json(await agentSelf(context)),
  },
  'GET /v1/agent/version': {
    summary: 'Returns the version of Consul whose API the agent serves.',
    access: 'agent:read',
    answer: 'version',
    handler: () => json({ SHA: '', BuildDate: '', HumanVersion: consulVersion, FIPS: '' }),
  },
  'GET /v1/agent/host': {
    summary: 'Describes the memory, the processors and the disk of this host.',
    access: 'operator:read',
    answer: 'host',
    handler: async () => json(await hostInfo()),
  },
  'GET /v1/agent/info': {
    summary:
      "Returns the statistics that `rollcall info` prints. They cover the agent's connections, gossip, Raft, and the journal, which is the agent's queue of changes for the servers.",
    access: 'agent:read',
    answer: 'info',
    handler: async (_request, context) => json(await agentInfo(context)),
  },
  'PUT /v1/agent/doctor': {
    summary: 'Looks for common faults of this host and its network connections, as `rollcall doctor` does.',
    access: 'agent:write',
    answer: 'diagnosis',
    handler: async (_request, context) => json(await context.diagnose()),
  },
  'GET /v1/agent/changed-files': {
    summary:
      'Lists the configuration files that were added, changed or removed since this agent loaded them.',
    access: 'agent:read',
    answer: 'paths',
    handler: async (_request, context) => json(await changedFiles(context.config())),
  },
  'GET /v1/agent/members': {
    summary: 'Lists the members that this agent knows by gossip.',
    access: { filtered: ['node:read'] },
    query: filter,
    answer: 'members',
    handler: members,
  },
  'PUT /v1/agent/join/{address}': {
    summary: 'Makes this agent join the cluster of the member at this address.',
    access: 'agent:write',
    handler: join,
  },
  'PUT /v1/agent/leave': {
    summary: 'Makes this agent leave the cluster and stop.',
    access: 'agent:write',
    handler: leave,
  },
  'PUT /v1/agent/force-leave/{node}': {
    summary:
      'Marks a failed or stopped node as permanently gone. The state of the node becomes `left`, and rollcall stops reporting the node as failed or missing. If the node was set up with `rollcall enroll`, its certificate and its tokens are revoked. Its silences stay if they have an end.',
    access: 'operator:write',
    query: {
      prune: 'Also remove the node from the list of members.',
      by: 'Name of the author.',
      revoke:
        'Remove an enrolled client agent and revoke its certificate and tokens even if the agent is alive. Also revokes a name that is not enrolled, and ends all silences of the node.',
    },
    answer: 'revocation',
    handler: forceLeave,
  },
  'PUT /v1/agent/reload': {
    summary: 'Makes this agent read its configuration files again.',
    access: 'agent:write',
    answer: 'reloadResult',
    handler: async (_request, context) => json(await context.reload()),
  },
  'PUT /v1/agent/maintenance': {
    summary: 'Starts or ends maintenance mode for this host.',
    access: { inHandler: ['node:write', 'oncall:write'] },
    query: maintenanceQuery,
    handler: persisted(maintenance),
  },
});

async function members(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<readonly ApiMember[] | null>> {
  const { clock, facts } = context;
  const { membership } = requireGossip(context);
  const segment = request.get('segment');
  if (segment !== '' && segment !== '_all') {
    throw error500('Network segments are not supported in this version of Consul');
  }
  if (request.has('wan') && !facts.server) return json(null);
  const readable = await startRead(clock, () =>
    membership.members().filter(({ name }) => request.access.allows('node:read', name)),
  );
  const lan = await runSliced(clock, mapSliced(readable, shapeMember));
  return json(await applyFilter(request, clock, request.has('wan') ? wanMembers(lan) : lan, memberFields));
}

/**
 * Emulates Consul's WAN member list, because rollcall has no WAN pool. With one datacenter, that list
 * consists of the servers, named `NODE.DATACENTER`.
 */
function wanMembers(lan: readonly ApiMember[]) {
  return lan
    .filter(({ Tags }) => Tags.role === 'consul')
    .map((server) => ({ ...server, Name: `${server.Name}.${server.Tags.dc}` }));
}

async function join(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  const { membership } = requireGossip(context);
  if (request.has('wan')) throw error500('Must be a server to join WAN cluster');
  if (request.param === '') throw multiError('BAD_REQUEST', ['an address is missing']);
  const { joined, failures } = await membership.join([request.param]);
  if (joined > 0) return empty();
  const reasons = failures.map(({ address, message }) => `Failed to join ${address}: ${message}`);
  throw multiError('CONNECTION_LOST', reasons);
}

async function leave(_request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  await context.leave();
  return empty({}, () => context.stop());
}

async function forceLeave(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<{ Revoked: true; NameOnly?: true }>> {
  const { rpc, config, clock } = context;
  const { membership } = requireGossip(context);
  const name = request.param;
  const state = membership.members().find((member) => member.name === name)?.state;
  // Force-leave also revokes the certificate of an enrolled node, but normally not while the catalog shows
  // the node as alive. The catalog learns of a failure a few seconds after gossip does, so revoke anyway if
  // gossip already knows that the node is gone.
  const evenIfAlive =
    request.flag('revoke') || (Boolean(config().enrollment) && ['left', 'failed', undefined].includes(state));
  const isMember = await membership.forceLeave(name, { prune: request.has('prune') });
  const params = {
    node: name,
    ...(request.has('by') && { by: request.get('by') }),
    ...(evenIfAlive && { evenIfAlive }),
    ...(request.flag('revoke') && { evenIfUnknown: true }),
  };
  // A gossip pool without rollcall servers, as during a move from Serf, has no catalog to change.
  const hasServers = membership.members().some((member) => serverAddressFromTags(member) !== null);
  if (isMember && !hasServers && request.token === undefined) return empty();
  // Only this call retires the node, that is, tells the servers to stop expecting it back. The leader does
  // not take that from gossip, so the API client must see an error.
  const retire = () => rpc.call('node.retire', params, { timeoutMs: 3_000 });
  let result = await retire();
  // The catalog may not have learned of the node's failure yet, so retry for a few seconds.
  const awaitsFailure = state === 'failed';
  for (let retries = 0; awaitsFailure && !result.isRetired && !result.isRevoked && retries < 4; retries++) {
    await sleep(clock, 1_000, request.signal);
    result = await retire();
  }
  if (result.isRevoked) return json({ Revoked: true });
  if (result.isNameRevoked) return json({ Revoked: true, NameOnly: true });
  if (isMember || result.isRetired) return empty();
  throw error500(`agent: No node found with name '${name}'`, 'NOT_FOUND');
}

function maintenance(request: ApiRequest, { local, facts }: RouteContext): ApiResponse {
  if (!isOnCallFor(request.access, facts.node)) request.access.require('node:write', facts.node);
  const enable = parseEnable(request);
  local.setMaintenance(
    null,
    enable,
    request.get('reason'),
    parseTimeLimit(request, enable),
    request.access.accessorId,
  );
  return empty();
}

/** Parses the required `?enable=` parameter of the maintenance endpoints. */
export function parseEnable(request: ApiRequest): boolean {
  const enable = request.boolean('enable', (value) => `Invalid value for enable: ${JSON.stringify(value)}`);
  if (enable === undefined) throw new ExpectedError('BAD_REQUEST', 'Missing value for enable');
  return enable;
}
