/**
 * A change that an agent learned by gossip, without a server. It has the fields of an event, but no offset.
 * Gossip is unreliable, so such an event may arrive late, be incomplete, or never arrive.
 */
import * as z from 'zod';
import { healthEvent, type StreamMessage } from './event.ts';

export const localEvent = healthEvent.omit({ Offset: true }).extend({
  Time: healthEvent.shape.Time.describe('Time at which the agent received the change, by its own clock.'),
  From: healthEvent.shape.From.describe(
    "The previous state or status, as the reporting agent saw it; '' if there was none.",
  ),
  Omitted: z
    .number()
    .int()
    .nonnegative()
    .describe(
      'Number of changes of checks that the reporting agent has left out since its previous record, to limit the load.',
    ),
});
export type LocalEvent = z.infer<typeof localEvent>;

export type LocalRecord = LocalEvent | StreamMessage;
