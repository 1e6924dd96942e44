/** Schemas and descriptions of the routes in `kv.ts`. */
import type { Operations } from '../openapi/operation.ts';
import { blocking } from '../openapi/parameters.ts';

export const operations = {
  'GET /v1/kv/{key}': {
    summary: 'Always status 404: there is no key/value store, but clients of Consul may ask for keys.',
    query: blocking,
  },
} satisfies Operations;
