/** Schemas and descriptions of the routes in `monitor.ts`. */
import type { Operations } from '../openapi/operation.ts';

export const operations = {
  'GET /v1/agent/monitor': {
    summary: 'The log of the agent, as it is written.',
    query: { loglevel: 'trace, debug, info, warn or error.', logjson: 'One JSON object per line.' },
    answer: 'text/plain',
  },
} satisfies Operations;
