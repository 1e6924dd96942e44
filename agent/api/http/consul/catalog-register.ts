/**
 * `/v1/catalog/register` and `deregister`: nodes without an agent, which API clients maintain. With an
 * `Idempotency-Key` header, a client may repeat a request without a second effect.
 */

import { ExpectedError } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { limitRegisteredChecks } from '../../../../proto/schema/registration-limit.ts';
import { rethrowAs500 } from '../consul-errors.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';

const idempotencyKeyLengthMax = 256;

/**
 * The request schemas. They are imported only when the first request arrives, so that the agent does not load
 * zod earlier than needed.
 */
const schemas = lazyImport(() => import('./catalog-register-schemas.ts'));

export const registerRoutes = defineRoutes(schemas, {
  'PUT /v1/catalog/register': {
    summary: 'Registers a node that runs no agent, with a service and checks.',
    access: { inHandler: ['node:write', 'service:write'] },
    rights:
      'the token needs `service:write` for each service that the request registers or replaces, or whose checks it writes. The token needs `node:write` to create or change the node, to register a service with the id `consul`, or to write a check that belongs to no service, is built in or comes from `rollcall apply`. Renaming a node needs `node:write` for both names. A token without `node:write` must either set `skip_node_update`, or have `node:read` and send the data of the node unchanged.',
    body: 'registerInput',
    answer: 'boolean',
    handler: (request, context) => write(request, context, 'parseRegister'),
    handlesRepeats: true,
  },
  'PUT /v1/catalog/deregister': {
    summary: 'Deregisters a node, or one of its services or checks.',
    access: { inHandler: ['node:write', 'service:write'] },
    rights:
      '`node:write` for the node allows all of these. To deregister only an existing service or a check of a service, `service:write` for that service is enough, unless the request names a built-in check or the service id `consul`, or would remove a check that comes from `rollcall apply`.',
    body: 'deregisterInput',
    answer: 'boolean',
    handler: (request, context) => write(request, context, 'parseDeregister'),
    handlesRepeats: true,
  },
});

async function write(
  request: ApiRequest,
  context: RouteContext,
  parser: 'parseRegister' | 'parseDeregister',
): Promise<ApiResponse<boolean>> {
  const body = (await schemas())[parser](request, context);
  // The leader checks this too, but would refuse a very large request with a less helpful error.
  if (body.kind === 'catalog.register') limitRegisteredChecks(body.checks.length);
  const key = request.header('idempotency-key');
  if (key.length > idempotencyKeyLengthMax) {
    throw new ExpectedError('BAD_REQUEST', `Idempotency-Key: at most ${idempotencyKeyLengthMax} characters`);
  }
  const idempotencyKey = key === '' ? null : { client: 'http', key };
  const { offset } = await context.rpc.call('catalog.write', { body, idempotencyKey }).catch(rethrowAs500);
  return json(true, { 'X-Rollcall-Offset': String(offset) });
}
