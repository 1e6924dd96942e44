/** Schemas and descriptions of the routes in `snapshot.ts`. */
import type { Operations } from '../openapi/operation.ts';

export const operations = {
  'GET /v1/snapshot': { summary: 'Save the state of the servers.', answer: 'application/x-gzip' },
  'PUT /v1/snapshot': { summary: 'Restore a saved state.', body: 'application/x-gzip' },
} satisfies Operations;
