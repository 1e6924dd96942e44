/** Schemas and descriptions of the routes in `agent-health.ts`. */
import { z } from 'zod';
import type { Operations } from '../openapi/operation.ts';
import { localHealth } from './row-schemas.ts';

const health = { format: '`text`: only the status.' };

export const operations = {
  'GET /v1/agent/health/service/id/{service_id}': {
    summary: 'Health of a service by id. Status 200 passing, 429 warning, 503 critical, 404 unknown.',
    query: health,
    answer: localHealth,
  },
  'GET /v1/agent/health/service/name/{service}': {
    summary: 'The same for all instances of a service on this host.',
    query: health,
    answer: z.array(localHealth),
  },
} satisfies Operations;
