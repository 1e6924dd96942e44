/**
 * A change that an agent learned by gossip, without a server. It has the fields of an event, but no offset.
 * Gossip is unreliable, so such an event may arrive late, be incomplete, or never arrive.
 */
import * as z from 'zod';
import { healthEvent, type StreamMessage } from './event.ts';

export const localEvent = healthEvent.omit({ Offset: true }).extend({
  Time: healthEvent.shape.Time.describe('Time at which the agent received the change, by its own clock.'),
  From: healthEvent.shape.From.describe(
    "What it was before, as its agent saw it; '' when there was nothing.",
  ),
  Omitted: z
    .number()
    .int()
    .nonnegative()
    .describe('Changes of checks that its agent left out since the record before, to keep the load bounded.'),
});
export type LocalEvent = z.infer<typeof localEvent>;

export type LocalRecord = LocalEvent | StreamMessage;
