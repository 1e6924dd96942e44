/** Schemas and descriptions of the routes in `local-events.ts`. */
import { z } from 'zod';
import { localEvent } from '../../../proto/schema/local-event.ts';
import type { Operations } from '../openapi/operation.ts';
import { eventFilter } from '../openapi/parameters.ts';

export const operations = {
  'GET /v1/events/local': {
    summary: 'Events that the agent received by gossip, without the servers.',
    query: { limit: 'Maximum number.', ...eventFilter },
    answer: z.array(localEvent.meta({ id: 'LocalEvent' })),
  },
  'GET /v1/events/local/stream': {
    summary: 'The same as they arrive.',
    query: eventFilter,
    answer: 'application/x-ndjson',
  },
} satisfies Operations;
