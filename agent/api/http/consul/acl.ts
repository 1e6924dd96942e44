/**
 * `/v1/acl/…`: tokens, policies and roles, with Consul's messages. Secrets are shown once, when a token is
 * created.
 */

import { hashSecret } from '../../../../proto/acl/secret.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import type { TokenInput } from '../../../../proto/schema/acl.ts';
import type { AclCommand } from '../../../../proto/schema/command.ts';
import { makeSecret } from '../../../../proto/secrets/own-secrets.ts';
import { secretOf } from '../access/secret.ts';
import { error500, rethrowAs500 } from '../consul-errors.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type Handler, type RouteContext } from '../route.ts';
import type { BootstrapToken, Policy, Role, Token } from './acl-schemas.ts';
import { shapeListedPolicy, shapePolicy, shapeRole, shapeToken } from './acl-shapes.ts';

const bodies = lazyImport(() => import('./acl-bodies.ts'));

const managementPolicyId = '00000000-0000-0000-0000-000000000001';

/** Wraps a handler so that it responds with status 401 if ACLs are disabled, as in Consul. */
export function needsAcls<Body>(handler: Handler<Body>): Handler<Body> {
  return (request, context) => {
    if (context.acl !== null) return handler(request, context);
    throw new ExpectedError('BAD_REQUEST', 'ACL support disabled', { status: 401 });
  };
}

export const aclRoutes = defineRoutes(() => import('./acl-schemas.ts'), {
  // Bootstrap needs no token, because none exists yet. It works only once.
  'PUT /v1/acl/bootstrap': {
    summary: 'Creates the first management token of the cluster. A second request is refused.',
    access: 'anyone',
    body: 'bootstrapBody',
    answer: 'bootstrapToken',
    handler: needsAcls(bootstrap),
  },
  'GET /v1/acl/tokens': {
    summary: 'Lists all tokens, without their secrets.',
    access: 'acl:read',
    query: {
      policy: 'Only entries that have the policy with this id.',
      role: 'Only tokens that have the role with this id.',
      authmethod: 'Only tokens from logins with this auth method.',
      servicename: 'Only tokens with this service identity.',
      personal: 'Only tokens with a description, and none of hosts, services or logins.',
    },
    answer: 'token[]',
    handler: needsAcls(listTokens),
  },
  'PUT /v1/acl/token': {
    summary: 'Creates a token.',
    access: 'acl:write',
    body: 'tokenBody',
    answer: 'token',
    handler: needsAcls((request, context) => putToken(request, context, '')),
  },
  'GET /v1/acl/token/self': {
    summary: 'Returns the token that was sent with this request.',
    access: { inHandler: [] },
    answer: 'token',
    handler: needsAcls(ownToken),
  },
  'GET /v1/acl/token/{accessor}': {
    summary: 'Returns one token.',
    access: 'acl:read',
    answer: 'token',
    handler: needsAcls(showToken),
  },
  'PUT /v1/acl/token/{accessor}': {
    summary:
      'Changes a token. With `/clone` at the end of the path, the request instead creates a new token with the same rights.',
    access: 'acl:write',
    body: 'tokenBody',
    answer: 'token',
    handler: needsAcls(changeToken),
  },
  'DELETE /v1/acl/token/{accessor}': {
    summary: 'Deletes a token.',
    access: 'acl:write',
    answer: 'boolean',
    handler: needsAcls(deleteToken),
  },
  'GET /v1/acl/policies': {
    summary: 'Lists all policies.',
    access: 'acl:read',
    answer: 'listedPolicy[]',
    handler: needsAcls(async (_request, context) => {
      const { policies, headers } = await read(context);
      return json(policies.map(shapeListedPolicy), headers);
    }),
  },
  'PUT /v1/acl/policy': {
    summary: 'Creates a policy.',
    access: 'acl:write',
    body: 'policyBody',
    answer: 'policy',
    handler: needsAcls(putPolicy),
  },
  'GET /v1/acl/policy/{id}': {
    summary: 'Returns one policy.',
    access: 'acl:read',
    answer: 'policy',
    handler: needsAcls(showPolicy),
  },
  'GET /v1/acl/policy/name/{name}': {
    summary: 'Returns the policy with this name.',
    access: 'acl:read',
    answer: 'policy',
    handler: needsAcls(showPolicy),
  },
  'PUT /v1/acl/policy/{id}': {
    summary: 'Changes a policy.',
    access: 'acl:write',
    body: 'policyBody',
    answer: 'policy',
    handler: needsAcls(putPolicy),
  },
  'DELETE /v1/acl/policy/{id}': {
    summary: 'Deletes a policy.',
    access: 'acl:write',
    answer: 'boolean',
    handler: needsAcls(({ param }, context) => deleteRow(context, { kind: 'acl.policy.delete', id: param })),
  },
  'PUT /v1/agent/token/{kind}': {
    summary: 'Sets a token that the agent uses itself: `agent`, `default`, `dns` or `agent_recovery`.',
    access: 'agent:write',
    body: 'agentTokenBody',
    handler: needsAcls(setAgentToken),
  },
  'GET /v1/acl/roles': {
    summary: 'Lists all roles.',
    access: 'acl:read',
    query: { policy: 'Only entries that have the policy with this id.' },
    answer: 'role[]',
    handler: needsAcls(listRoles),
  },
  'PUT /v1/acl/role': {
    summary: 'Creates a role.',
    access: 'acl:write',
    body: 'roleBody',
    answer: 'role',
    handler: needsAcls(putRole),
  },
  'GET /v1/acl/role/{id}': {
    summary: 'Returns one role.',
    access: 'acl:read',
    answer: 'role',
    handler: needsAcls(showRole),
  },
  'GET /v1/acl/role/name/{name}': {
    summary: 'Returns the role with this name.',
    access: 'acl:read',
    answer: 'role',
    handler: needsAcls(showRole),
  },
  'PUT /v1/acl/role/{id}': {
    summary: 'Changes a role.',
    access: 'acl:write',
    body: 'roleBody',
    answer: 'role',
    handler: needsAcls(putRole),
  },
  'DELETE /v1/acl/role/{id}': {
    summary: 'Deletes a role. Tokens that had the role lose its rights.',
    access: 'acl:write',
    answer: 'boolean',
    handler: needsAcls(({ param }, context) => deleteRow(context, { kind: 'acl.role.delete', id: param })),
  },
});

/**
 * Creates the first management token. The optional body `{"BootstrapSecret": UUID}` chooses the token's
 * secret. If a management token with that secret already exists, nothing changes.
 */
async function bootstrap(request: ApiRequest, context: RouteContext): Promise<ApiResponse<BootstrapToken>> {
  const { random, rpc } = context;
  const secret = (await bodies()).parseBootstrap(request) || makeSecret(random);
  const token: TokenInput = {
    accessorId: makeUuid(random),
    secretHash: hashSecret(secret),
    description: 'Bootstrap Token (Global Management)',
    policies: [{ id: managementPolicyId, name: '' }],
    serviceIdentities: [],
    nodeIdentities: [],
    local: false,
    expiresInMs: null,
  };
  await rpc.call('acl.bootstrap', { token });
  const { token: row, ...linked } = await rpc.call('acl.self', { secret });
  // Older clients read the secret from `ID`.
  return json({ ID: secret, ...shapeToken(row, linked, secret) });
}

/** Sets one of the tokens that the agent itself uses. The body is `{"Token": SECRET}`. */
async function setAgentToken(request: ApiRequest, { agentTokens }: RouteContext): Promise<ApiResponse> {
  const secret = (await bodies()).parseAgentToken(request);
  if (await agentTokens!.set(request.param, secret)) return empty();
  throw new ExpectedError('NOT_FOUND', `Token ${JSON.stringify(request.param)} is unknown`);
}

export async function write({ rpc }: RouteContext, command: AclCommand): Promise<void> {
  await rpc.call('acl.write', { command }).catch(rethrowAs500);
}

export async function deleteRow(context: RouteContext, command: AclCommand): Promise<ApiResponse<boolean>> {
  await write(context, command);
  return json(true);
}

/**
 * Reads the policies and roles from the servers. Tokens are left out by default, because logins can create
 * very many. Pass `{}` for all tokens, or an `accessorId` for one token.
 */
async function read({ rpc }: RouteContext, tokens: { accessorId?: string } = { accessorId: '' }) {
  const { index, ...lists } = await rpc.call('acl.list', tokens);
  return { ...lists, headers: { 'X-Consul-Index': String(index) } };
}

function found<Row>(row: Row | undefined): Row {
  if (row === undefined) throw new ExpectedError('TOKEN_UNKNOWN');
  return row;
}

/**
 * Returns the row that matches, or throws NOT_FOUND. Consul responds with 403 for unknown tokens and
 * policies, but with 404 for other ACL objects.
 */
export function findOr404<Row>(what: string, rows: readonly Row[], matches: (row: Row) => boolean): Row {
  const row = rows.find(matches);
  if (row === undefined) throw new ExpectedError('NOT_FOUND', `Requested ${what} does not exist`);
  return row;
}

async function listTokens(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Token[]>> {
  const { tokens, headers, ...linked } = await read(context, {});
  const has = (parameter: string, values: ReadonlyArray<string | undefined>) =>
    request.get(parameter) === '' || values.includes(request.get(parameter));
  const wanted = tokens.filter(
    ({ policyIds, roleIds = [], login, serviceIdentities, isPersonal }) =>
      (isPersonal || !request.flag('personal')) &&
      has('policy', policyIds) &&
      has('role', roleIds) &&
      has('authmethod', [login?.authMethod]) &&
      has(
        'servicename',
        serviceIdentities.map(({ name }) => name),
      ),
  );
  const shaped = mapSliced(wanted, (row) => shapeToken(row, linked, null));
  return json(await runSliced(context.clock, shaped), headers);
}

async function showToken(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Token>> {
  const { tokens, headers, ...linked } = await read(context, { accessorId: request.param.toLowerCase() });
  return json(shapeToken(found(tokens[0]), linked, (await bodies()).hiddenSecret), headers);
}

/** Returns the token that the request was sent with. Every token may read itself. */
async function ownToken(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Token>> {
  const secret = context.acl!.secretFor(secretOf(request));
  if (secret === '') throw new ExpectedError('TOKEN_UNKNOWN');
  const { token, index, ...linked } = await context.rpc.call('acl.self', { secret });
  return json(shapeToken(token, linked, secret), { 'X-Consul-Index': String(index) });
}

/** Handles `PUT /v1/acl/token/ACCESSOR` and `PUT /v1/acl/token/ACCESSOR/clone`. */
async function changeToken(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Token>> {
  const [accessorId = '', action = ''] = request.param.split('/');
  if (action === 'clone') return cloneToken(request, context, accessorId.toLowerCase());
  return putToken(request, context, accessorId.toLowerCase());
}

async function putToken(request: ApiRequest, context: RouteContext, id: string): Promise<ApiResponse<Token>> {
  const { random, rpc } = context;
  const { parseToken, hiddenSecret } = await bodies();
  // An `ExpirationTime` is compared with the clock of the servers, because the clock of this host may be
  // wrong.
  const { wallMs: nowWallMs } = await rpc.call('leader.time', {});
  const { token, secret } = parseToken(request, id, { random, nowWallMs });
  return writeToken(context, token, id === '', secret || hiddenSecret);
}

async function writeToken(
  context: RouteContext,
  token: TokenInput,
  create: boolean,
  secret: string,
): Promise<ApiResponse<Token>> {
  await write(context, { kind: 'acl.token.put', token, create });
  const { tokens, ...linked } = await read(context, { accessorId: token.accessorId });
  return json(shapeToken(found(tokens[0]), linked, secret));
}

/** Creates a new token with the same rights as the token `id`. The body may give it another description. */
async function cloneToken(
  request: ApiRequest,
  context: RouteContext,
  id: string,
): Promise<ApiResponse<Token>> {
  const { random, rpc } = context;
  const row = found((await read(context, { accessorId: id })).tokens[0]);
  // Deleting an auth method must delete all tokens from its logins, but a clone of such a token would
  // survive.
  if (row.login !== undefined) throw error500('Cannot clone a token created from an auth method');
  const { wallMs: nowWallMs } = await rpc.call('leader.time', {});
  const { token, secret } = (await bodies()).parseToken(request, '', { random, nowWallMs });
  const copy: TokenInput = {
    ...token,
    description: token.description || row.description,
    policies: row.policyIds.map((policyId) => ({ id: policyId, name: '' })),
    roles: (row.roleIds ?? []).map((roleId) => ({ id: roleId, name: '' })),
    serviceIdentities: row.serviceIdentities,
    nodeIdentities: row.nodeIdentities,
    local: row.local,
    expiresInMs: row.expiresWallMs === null ? null : Math.max(1, Math.round(row.expiresWallMs - nowWallMs)),
  };
  return writeToken(context, copy, true, secret);
}

async function deleteToken(request: ApiRequest, context: RouteContext): Promise<ApiResponse<boolean>> {
  const accessorId = request.param.toLowerCase();
  if (accessorId === request.access.accessorId) {
    throw error500("Deletion of the request's authorization token is not permitted");
  }
  return deleteRow(context, { kind: 'acl.token.delete', accessorId });
}

/** Returns one policy by id, or by name if the path begins with `/v1/acl/policy/name/`. */
async function showPolicy(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Policy>> {
  const { policies, headers } = await read(context);
  const key = request.path.startsWith('/v1/acl/policy/name/') ? 'name' : 'id';
  return json(shapePolicy(found(policies.find((row) => row[key] === request.param))), headers);
}

async function putPolicy(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Policy>> {
  const command = await (await bodies()).parsePolicy(request, context.random);
  await write(context, command);
  const { policies } = await read(context);
  return json(shapePolicy(found(policies.find((row) => row.id === command.policy.id))));
}

async function listRoles(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Role[]>> {
  const linked = await read(context);
  const policy = request.get('policy');
  const wanted = linked.roles.filter(({ policyIds }) => policy === '' || policyIds.includes(policy));
  return json(
    wanted.map((row) => shapeRole(row, linked)),
    linked.headers,
  );
}

/** Returns one role by id, or by name if the path begins with `/v1/acl/role/name/`. */
async function showRole(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Role>> {
  const linked = await read(context);
  const key = request.path.startsWith('/v1/acl/role/name/') ? 'name' : 'id';
  const role = findOr404('role', linked.roles, (row) => row[key] === request.param);
  return json(shapeRole(role, linked), linked.headers);
}

async function putRole(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Role>> {
  const command = (await bodies()).parseRole(request, context.random);
  await write(context, command);
  const linked = await read(context);
  const role = findOr404('role', linked.roles, ({ id }) => id === command.role.id);
  return json(shapeRole(role, linked));
}
