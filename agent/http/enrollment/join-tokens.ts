/**
 * Creates join tokens, the secrets with which new hosts enroll. The agent generates the secret and sends only its hash to
 * the servers, so this route is not forwarded.
 */
import { hashSecret } from '../../../proto/acl/secret.ts';
import { formatJoinToken, makeJoinSecret } from '../../../proto/enrollment/join-token.ts';
import { lazyImport } from '../../../proto/lazy-import.ts';
import { parseBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { CreatedJoinToken } from './join-tokens-schemas.ts';

const schemas = lazyImport(() => import('./join-tokens-schemas.ts'));

export const joinTokenRoutes = defineRoutes(schemas, {
  'PUT /v1/join-tokens': { access: 'acl:write', handler: create },
});

async function create(
  request: ApiRequest,
  { rpc, random }: RouteContext,
): Promise<ApiResponse<CreatedJoinToken>> {
  const { role, ttl, max_uses, description, services } = await parseBody(
    request,
    (await schemas()).joinTokenBody,
  );
  const secret = makeJoinSecret(random);
  const { token, ...cluster } = await rpc.call('joinToken.create', {
    secretHash: hashSecret(secret),
    role,
    description,
    ttlMs: Math.round(ttl),
    usesMax: max_uses ?? null,
    ...(services && { services }),
  });
  return json({ ...token, Token: formatJoinToken({ role, secret, ...cluster }) });
}
