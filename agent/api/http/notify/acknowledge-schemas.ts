/** Schemas of the routes in `acknowledge.ts`. */
import * as z from 'zod';
import { count, optionalText, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

export const incidentAck = z.strictObject({
  incident: optionalText,
  node: optionalText,
  check: optionalText,
  by: optionalText,
});

export const acknowledgement = z.object({ Incident: text, Node: text, Check: text, By: text });
export type Acknowledgement = JsonOf<typeof acknowledgement>;

export const release = acknowledgement.extend({
  Released: count.describe('Number of released problems; 0 if none was acknowledged.'),
});
export type Release = JsonOf<typeof release>;
