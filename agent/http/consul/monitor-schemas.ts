/** Schemas and descriptions of the routes in `monitor.ts`. */
import type { Operations } from '../openapi/operation.ts';

export const operations = {
  'GET /v1/agent/monitor': {
    summary:
      'Streams the log messages of this agent as they are written. After 40 seconds without a message, the agent sends an empty line, or a space with `logjson`, so that proxies keep the connection open.',
    query: { loglevel: 'trace, debug, info, warn or error.', logjson: 'One JSON object per line.' },
    answer: 'text/plain',
  },
} satisfies Operations;
