/** Schemas and descriptions of the routes in `status.ts`. */
import { z } from 'zod';
import { count, text } from '../../../proto/schema/api/fields.ts';
import type { Operations } from '../openapi/operation.ts';

export const operations = {
  'GET /v1/status/leader': { summary: 'Returns the RPC address of the Raft leader.', answer: text },
  'GET /v1/status/peers': {
    summary: 'Lists the RPC addresses of the voting servers.',
    answer: z.array(text),
  },
  'GET /v1/status/upgrade': {
    summary:
      'Says whether the last upgrade of the servers is finalized, which means that they can no longer be downgraded. If the upgrade is not finalized, the response says when the cluster will finalize it automatically.',
    answer: z.object({ Finalized: z.boolean(), FinalizesInMs: count.exactOptional() }),
  },
} satisfies Operations;
