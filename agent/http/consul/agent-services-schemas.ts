/** Schemas and descriptions of the routes in `agent-services.ts`. */
import { z } from 'zod';
import { text } from '../../../proto/schema/api/fields.ts';
import { serviceInput } from '../../../proto/schema/definitions.ts';
import type { JsonOf, Operations } from '../openapi/operation.ts';
import { filter, maintenance } from '../openapi/parameters.ts';
import { localService } from './row-schemas.ts';

export { parseServiceDefinition } from '../../../proto/schema/definitions.ts';

const hashedService = localService.extend({ ContentHash: text });
export type HashedService = JsonOf<typeof hashedService>;

export const operations = {
  'GET /v1/agent/services': {
    summary: 'Returns the services of this host, as a map from the id of each service to the service.',
    query: filter,
    answer: z.record(z.string(), localService),
  },
  'PUT /v1/agent/service/register': {
    summary: 'Registers a service on this host.',
    query: {
      'replace-existing-checks': 'Remove the checks of the service that are not in the request body.',
    },
    body: serviceInput,
  },
  'PUT /v1/agent/service/deregister/{service_id}': { summary: 'Deregisters a service and its checks.' },
  'PUT /v1/agent/service/maintenance/{service_id}': {
    summary: 'Starts or ends maintenance mode for a service of this host.',
    query: maintenance,
  },
  'GET /v1/agent/service/{service_id}': {
    summary: 'Returns one service of this host.',
    query: {
      hash: 'The `ContentHash` of your last response. The request then waits until the service has changed.',
      wait: 'Maximum time to wait.',
    },
    answer: hashedService,
  },
} satisfies Operations;
