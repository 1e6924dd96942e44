/** Schemas of the routes in `acknowledge.ts`. */
import * as z from 'zod';
import { count, optionalText, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { acknowledgement as given } from '../../../../proto/schema/api/problem.ts';

export const incidentAck = z.strictObject({
  incident: optionalText,
  node: optionalText,
  check: optionalText,
  by: optionalText,
});

export const commentedAck = incidentAck.extend({
  comment: optionalText.describe(
    'For colleagues, and for the receivers that get everything. At most 500 characters.',
  ),
});

const target = z.object({ Incident: text, Node: text, Check: text, By: text });
export const acknowledgement = target.extend({ Comment: text.exactOptional() });
export type Acknowledgement = JsonOf<typeof acknowledgement>;

export const release = target.extend({
  Released: count.describe('Number of released problems; 0 if none was acknowledged.'),
  Ended: z
    .array(
      given.extend({
        Problem: text.describe('The id of its problem.'),
        Node: text,
        Check: text,
        ServiceName: text,
      }),
    )
    .describe('The acknowledgements that have ended.'),
});
export type Release = JsonOf<typeof release>;

export const note = z.strictObject({
  text: text.describe('At most 500 characters.'),
  node: optionalText,
  service: optionalText,
  by: optionalText,
});
export const addedNote = z.object({ Offset: count.describe('Of the event `note.added`.') });
