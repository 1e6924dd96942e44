/**
 * `/v1/join-tokens`: the secrets with which new hosts enroll, that is, obtain their certificate, keys and ACL tokens.
 */
import { hashSecret } from '../../../proto/acl/secret.ts';
import { formatJoinToken, makeJoinSecret } from '../../../proto/enrollment/join-token.ts';
import { lazyImport } from '../../../proto/lazy-import.ts';
import type { ListedJoinToken } from '../../../proto/rpc.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import { parseBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ApiJoinToken, ApiRevokedHosts, CreatedJoinToken } from './join-tokens-schemas.ts';

const schemas = lazyImport(() => import('./join-tokens-schemas.ts'));

export const joinTokenRoutes = defineRoutes(schemas, {
  'GET /v1/join-tokens': { access: 'acl:read', handler: list },
  'PUT /v1/join-tokens': { access: 'acl:write', handler: create },
  'DELETE /v1/join-tokens/{id}': { access: 'acl:write', handler: revoke },
});

async function list(_request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<ApiJoinToken[]>> {
  return json((await rpc.call('joinToken.list', {})).tokens.map(tokenJson));
}

async function create(
  request: ApiRequest,
  { rpc, random }: RouteContext,
): Promise<ApiResponse<CreatedJoinToken>> {
  const { role, ttl, max_uses, description } = await parseBody(request, (await schemas()).joinTokenBody);
  const secret = makeJoinSecret(random);
  const { token, ...cluster } = await rpc.call('joinToken.create', {
    secretHash: hashSecret(secret),
    role,
    description,
    ttlMs: Math.round(ttl),
    usesMax: max_uses ?? null,
  });
  return json({ ...tokenJson(token), Token: formatJoinToken({ role, secret, ...cluster }) });
}

async function revoke(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<ApiRevokedHosts>> {
  const id = request.required('Missing join token id');
  const withHosts = request.flag('hosts');
  const { revoked, revokedCount, servers } = await rpc.call('joinToken.revoke', { id, withHosts });
  return json({ Revoked: [...revoked], RevokedCount: revokedCount, Servers: [...servers] });
}

function tokenJson(token: ListedJoinToken): ApiJoinToken {
  return {
    ID: token.id,
    Role: token.role,
    State: token.state,
    Uses: token.uses,
    MaxUses: token.usesMax,
    Expires: isoTime(token.expiresWallMs),
    Description: token.description,
    Hosts: token.hosts.map(({ node, isInCatalog }) => ({ Node: node, InCatalog: isInCatalog })),
    HostCount: token.hostCount,
  };
}
