/** Schemas of the routes in `event-routes.ts`. */
import * as z from 'zod';
import { count, text, texts } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { errorMessage, gapMessage, healthEvent, positionMessage } from '../../../../proto/schema/event.ts';
import { catalogService, check, node } from '../consul/row-schemas.ts';

export const event = healthEvent.meta({ id: 'Event' });
export const streamMessages = [
  gapMessage.meta({ id: 'GapRecord' }),
  positionMessage.meta({ id: 'PositionRecord' }),
  errorMessage.meta({ id: 'ErrorRecord' }),
];
export const streamRecord = z.union([event, ...streamMessages]).meta({ id: 'StreamRecord' });

export const snapshot = z.object({
  Offset: count,
  Log: text,
  Nodes: z.array(node.extend({ State: text, Life: count, Site: text.optional() })),
  Services: z.array(catalogService),
  Checks: z.array(check),
});
export type ApiSnapshot = JsonOf<typeof snapshot>;

export const foundEvents = z.object({
  Events: z
    .array(
      z.object({
        Event: event,
        CheckName: text.describe("The name that the check has now, or ''."),
        Titles: texts
          .optional()
          .describe('The present titles of the targets and cron jobs that the event names.'),
        Services: z
          .array(text)
          .optional()
          .describe('With `timeline`: the services that this event of a host has affected.'),
      }),
    )
    .describe('Newest first, except with `timeline=oldest`.'),
  Before: count.describe(
    'The `before` of the request for older events; 0 if there are none. With `filter` or `q`, one request examines at most 10,000 events.',
  ),
  Since: text.describe("Time back to which the log was searched; '' if that is its very first event."),
  Gaps: z
    .array(z.object({ From: count, To: count, Reason: text, Time: text.optional() }))
    .describe('All gaps of the log.'),
  Offset: count.describe('Of the last event of the log.'),
  Log: text,
});
export type ApiFoundEvents = JsonOf<typeof foundEvents>;
