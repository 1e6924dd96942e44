/** Schemas and descriptions of the route in `sample.ts`. */
import { z } from 'zod';
import { sampleResult } from '../../../proto/schema/api/notify.ts';
import type { Operations } from '../openapi/operation.ts';

export const operations = {
  'PUT /v1/notify/test': {
    summary:
      'Makes the leader send a sample notification to a receiver, and returns the answers of the receiver.',
    query: {
      receiver: 'Name of the receiver.',
      severity: '`critical`, `warning` (the default) or `info`.',
      resolve: 'Also send that the problem is over.',
      by: 'Name of the author, for the text of the sample.',
    },
    answer: z.array(sampleResult),
  },
} satisfies Operations;
