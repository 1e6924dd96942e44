/** Schemas of the routes in `gossip-status.ts`. */
import * as z from 'zod';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export const gossipStatus = z.object({
  Agent: text,
  Counts: z.record(text, count).describe('By state.'),
  HealthScore: count.describe('Of the agent itself; 0 is healthy.'),
  Members: z.array(
    z.object({
      Name: text,
      State: text,
      Since: text,
      RttMs: z
        .number()
        .nullable()
        .describe('Estimated round-trip time in milliseconds; null before the first probe.'),
    }),
  ),
});
export type GossipStatus = JsonOf<typeof gossipStatus>;
