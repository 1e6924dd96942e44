/** Schemas and descriptions of the routes in `agent-services.ts`. */
import { z } from 'zod';
import { serviceInput } from '../../../proto/schema/definitions.ts';
import { text } from '../openapi/fields.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { filter, maintenance } from '../openapi/parameters.ts';
import { localService } from './row-schemas.ts';

export { parseServiceDefinition } from '../../../proto/schema/definitions.ts';

const hashedService = localService.extend({ ContentHash: text });
export type HashedService = JsonOf<typeof hashedService>;

export const operations = {
  'GET /v1/agent/services': {
    summary: 'The services of this host, by id.',
    query: filter,
    answer: z.record(z.string(), localService),
  },
  'PUT /v1/agent/service/register': {
    summary: 'Register a service on this host.',
    query: { 'replace-existing-checks': 'Remove its checks that are not in the body.' },
    body: serviceInput,
  },
  'PUT /v1/agent/service/deregister/{service_id}': { summary: 'Deregister a service and its checks.' },
  'PUT /v1/agent/service/maintenance/{service_id}': {
    summary: 'Maintenance mode of a service.',
    query: maintenance,
  },
  'GET /v1/agent/service/{service_id}': {
    summary: 'One service of this host.',
    query: {
      hash: '`ContentHash` that the client knows: wait until it changes.',
      wait: 'Maximum time to wait.',
    },
    answer: hashedService,
  },
} satisfies Operations;
