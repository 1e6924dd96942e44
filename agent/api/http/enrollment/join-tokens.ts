/**
 * Creates join tokens, the secrets with which new hosts enroll. The agent generates the secret and sends only
 * its hash to the servers, so this route is not forwarded.
 */

import { hashSecret } from '../../../../proto/acl/secret.ts';
import { formatJoinToken, makeJoinSecret } from '../../../../proto/enrollment/join-token.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { parseBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { CreatedJoinToken } from './join-tokens-schemas.ts';

const schemas = lazyImport(() => import('./join-tokens-schemas.ts'));

export const joinTokenRoutes = defineRoutes(schemas, {
  'PUT /v1/join-tokens': {
    summary: 'Creates a join token, which a new host needs for `rollcall enroll`.',
    access: 'acl:write',
    body: 'joinTokenBody',
    answer: 'createdJoinToken',
    handler: create,
  },
});

async function create(
  request: ApiRequest,
  { rpc, random }: RouteContext,
): Promise<ApiResponse<CreatedJoinToken>> {
  const { role, ttl, max_uses, description, services, site, nodes, replace } = await parseBody(
    request,
    (await schemas()).joinTokenBody,
  );
  if (site !== undefined && role !== 'remote')
    throw new ExpectedError('BAD_REQUEST', 'only remote hosts belong to a site: use the role remote');
  const secret = makeJoinSecret(random);
  const { token, ...cluster } = await rpc.call('joinToken.createLimited', {
    secretHash: hashSecret(secret),
    description,
    usesMax: max_uses ?? null,
    ttlMs: ttl === 'never' ? null : Math.round(ttl),
    role,
    ...(services && { services }),
    ...(site && { site }),
    ...(nodes && { nodes }),
    ...(replace && { mayReplace: true }),
  });
  return json({ ...token, Token: formatJoinToken({ role, secret, ...cluster }) });
}
